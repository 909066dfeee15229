/** Tests of ownership in custom resources that preserve unknown fields, as kube-apiserver has it. */
import assert from "node:assert/strict";
import type { KubeObject } from "../../meta.ts";
import { applyConfig, trackUpdate } from "./apply.ts";
import { type Shape, shapeOfType } from "./shape.ts";

const META = shapeOfType("io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta");
const shape: Shape = {
  kind: "map",
  member: (name) => name === "metadata" ? META : { kind: "untyped" },
  isField: () => true,
  isPlain: () => false,
  isAlwaysThere: () => false,
};

const widget = (spec: object, metadata = {}): KubeObject => (
  { apiVersion: "example.test/v1", kind: "Widget", metadata: { name: "w", ...metadata }, spec }
);
const partsOf = (name: string) => ({
  typeName: "test.example.v1.Widget",
  shape,
  manager: { name, apiVersion: "example.test/v1", subresource: "" },
  time: "2026-01-02T03:04:05Z",
  ignored: [],
});

function apply(live: KubeObject | null, config: KubeObject): KubeObject {
  const outcome = applyConfig({ ...partsOf("first"), live, config, force: false });
  assert(outcome.kind === "applied", JSON.stringify(outcome));
  return outcome.object;
}

Deno.test("untyped: applying without the last label keeps the other metadata", () => {
  const live = apply(null, widget({ a: 1 }, { labels: { a: "b" } }));
  live.metadata.finalizers = ["example.test/unowned"];
  const { managedFields: _, ...metadata } = apply(live, widget({ a: 1 })).metadata;
  assert.deepEqual(metadata, { name: "w", finalizers: ["example.test/unowned"] });
});

Deno.test("untyped: an applied null is stored", () => {
  assert.deepEqual(apply(null, widget({ b: { a: null } })).spec, { b: { a: null } });
});

Deno.test("untyped: an update that changes the type of a value takes its ownership", () => {
  for (const [was, is] of [[1, { x: 1 }], [[{ y: 1 }], { x: 1 }], [{ x: 1 }, [{ y: 1 }]]]) {
    const old = apply(null, widget({ a: was }));
    const entries = trackUpdate({ ...partsOf("second"), old, next: { ...old, spec: { a: is } } });
    assert.deepEqual(entries?.map(({ manager }) => manager), ["second"]);
  }
});
