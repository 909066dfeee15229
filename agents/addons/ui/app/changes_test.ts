/** Tests of the pure parts of roll back. */
import assert from "node:assert/strict";
import { type Revision, revisionsOf, templateOf } from "./roll_back.ts";

Deno.test("roll back finds the second newest revision of the workload", () => {
  const set = (revision: string, uid: string): Revision => ({
    metadata: {
      annotations: { "deployment.kubernetes.io/revision": revision },
      ownerReferences: [{ uid }],
    },
  });
  const sets = [set("9", "mine"), set("10", "mine"), set("2", "mine"), set("11", "other")];
  assert.equal(revisionsOf(sets, "mine")[1], sets[0]);
  assert.equal(revisionsOf(sets, "other")[1], undefined);
  const revisions = [2, 3, 1].map((revision) => ({
    revision,
    metadata: { ownerReferences: [{ uid: "mine" }] },
  }));
  assert.equal(revisionsOf(revisions, "mine")[1].revision, 2);
});

Deno.test("roll back restores the template without the controller's label", () => {
  const labels = { app: "web", "pod-template-hash": "abc" };
  const template = { metadata: { labels }, spec: { containers: [] } };
  assert.deepEqual(templateOf({ metadata: {}, spec: { template } }), {
    metadata: { labels: { app: "web" } },
    spec: { containers: [] },
  });
});
