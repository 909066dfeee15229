/** Tests that the manual describes every field of a pod, and that the compiler checks their names. */
import assert from "node:assert/strict";
import { readSourceTree } from "../../tests/source_tree.ts";
import { fullTypeName, mustTypeInfo } from "../api/schema/fields.ts";

const TYPES = [
  "PodSpec",
  "Container",
  "EphemeralContainer",
  "PodSecurityContext",
  "SecurityContext",
];

for (const type of TYPES) {
  Deno.test(`the manual describes each field of ${type}`, () => {
    const fields = [...mustTypeInfo(fullTypeName("core.v1", type)).byName.keys()];
    const manual = Deno.readTextFileSync(new URL("../docs/workloads/nodes.md", import.meta.url));
    assert.deepEqual(fields.filter((name) => !manual.includes(`\`${name}\``)), []);
  });
}

Deno.test("no pod or spec in the kubelet is a KubeObject, whose fields have any name", () => {
  // Stages apply to objects of all kinds.
  const untyped = readSourceTree().filter(({ path, text }) =>
    /^agents\/kubelet\/(?!hollow\/stages\/|.*_test\.ts)/.test(path) &&
    /\bpods?: (readonly )?KubeObject|KubeObject\["spec"\]/.test(text)
  );
  assert.deepEqual(untyped.map(({ path }) => path), []);
});
