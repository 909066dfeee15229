/** Tests of the patch between two versions of an object. */
import assert from "node:assert/strict";
import { applyStrategicMergePatch } from "../../api/patch/strategic_merge.ts";
import { pods } from "../../api/resources.ts";
import { mustTypeInfo } from "../../api/schema/fields.ts";
import { patchBetween } from "./plan_patch.ts";

Deno.test("a patch removes fields and items, and leaves those of other clients", () => {
  const pod = (main: object, spec: object = {}, ...more: object[]) => ({
    spec: { ...spec, containers: [{ name: "main", ...main }, ...more] },
  });
  const [a, b, c] = ["a", "b", "c"].map((name) => ({ name, value: name }));
  const from = { env: [a, b], args: ["x", "y"], livenessProbe: { httpGet: { port: 80 } } };
  const to = { env: [c, b], args: ["y"], livenessProbe: { exec: { command: ["true"] } } };
  const selector = { nodeSelector: { disk: "ssd" } };
  const others = [{ priority: 1 }, { name: "proxy" }] as const;
  const live = pod(
    { ...from, imagePullPolicy: "Always" },
    { ...selector, ...others[0] },
    others[1],
  );
  const patch = patchBetween(pod(from, selector), pod(to), mustTypeInfo(pods.typeName));
  assert.deepEqual(
    JSON.parse(JSON.stringify(applyStrategicMergePatch(pods.typeName, live, patch))),
    {
      kind: "patched",
      value: pod({ ...to, imagePullPolicy: "Always" }, ...others),
    },
  );
});

Deno.test("the patch of a custom resource replaces lists, and omits equal fields", () => {
  const from = { spec: { a: 1, b: 1, c: null, items: [{ name: "x" }, { name: "y" }] } };
  const to = { spec: { a: 1, d: false, items: [{ name: "y" }] } };
  assert.deepEqual(patchBetween(from, to, undefined), {
    spec: { b: null, d: false, items: [{ name: "y" }] },
  });
});

Deno.test("a patch removes only the values that have reached the object", () => {
  const from = { replicas: 3, cpu: 0.5, limits: { a: 1 }, requests: { a: 1, b: 1 } };
  const live = { replicas: 5, cpu: "500m", limits: { a: 2 }, requests: { a: 1 } };
  assert.deepEqual(patchBetween(from, {}, undefined, live), { cpu: null, requests: null });
});
