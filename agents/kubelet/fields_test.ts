/** Tests of the manual, which describes the support of every field of a pod. */
import assert from "node:assert/strict";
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
