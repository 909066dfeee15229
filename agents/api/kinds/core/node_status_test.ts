/** Tests of the defaults of a Node's status. */
import assert from "node:assert/strict";
import type { KubeObject } from "../../meta.ts";
import { nodeRules } from "./node.ts";

Deno.test("node: a status without allocatable resources offers its capacity", () => {
  const draft: KubeObject = { metadata: {}, status: { capacity: { cpu: "4" } } };
  nodeRules.setStatusDefaults!(draft, { metadata: {} });
  assert.deepEqual(draft.status.allocatable, { cpu: "4" });
});
