/** Tests that objects which are converted in advance give the same copy. */
import assert from "node:assert/strict";
import { deployment, node, objectOf, podSpec } from "../../../tests/fork_objects.ts";
import type { KubeObject } from "../../api/meta.ts";
import type { Resource } from "../../api/resource.ts";
import { deployments, nodes, pods } from "../../api/resources.ts";
import { readStored } from "../../apiserver/cache/stored_reading.ts";
import { ManualClock } from "../../machine/manual_clock.ts";
import { EarlyValues } from "./early_values.ts";
import { toOrigin } from "./import_objects.ts";

const newer = () => podSpec(1, { futurePolicy: "Default" });
const page = (from: number) =>
  Array.from({ length: 150 }, (_, at) =>
    objectOf("v1", "Pod", `pod-${1000 + from + at}`, {
      metadata: { namespace: "default", uid: `${1000 + from + at}` },
      spec: newer(),
    }));

Deno.test("objects that were converted between pages give the same copy, and are decoded", async () => {
  const clock = new ManualClock();
  const pages = [page(0), page(150)];
  const web: KubeObject = {
    ...deployment("web", 1, newer()),
    metadata: { name: "web", namespace: "default", uid: "web" },
    status: { observedGeneration: 1 },
  };
  const early = new EarlyValues(clock);
  early.add(pods, pages[0]);
  early.add(deployments, [web]);
  await clock.advance(1);
  early.add(pods, pages[1]);
  early[Symbol.dispose]();
  assert.equal(clock.pending, 0);
  assert.deepEqual(
    [...early.unknownFields],
    ["Pod spec.futurePolicy", "Deployment spec.template.spec.futurePolicy"],
  );

  const objects = new Map<Resource, KubeObject[]>([[nodes, [node("a", 4)]], [pods, pages.flat()], [
    deployments,
    [web],
  ]]);
  const read = { source: "test", nowMillis: 0, objects };
  const [{ image }, expected] = [toOrigin({ ...read, encoded: early.values }), toOrigin(read)];
  assert.deepEqual(image, expected.image);
  const decoded = [...image.entries].filter(([key, { value, modRevision }]) => {
    // Only an object that is decoded already can be read after its bytes were erased.
    const found = readStored(key, value.fill(0), modRevision);
    if (found === null) return false;
    assert.deepEqual(found, readStored(key, expected.image.entries.get(key)!.value, modRevision));
    return true;
  });
  assert.equal(decoded.length, 151);
});
