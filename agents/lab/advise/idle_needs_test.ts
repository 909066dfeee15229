/** Tests of the notes about volumes and workloads without a running pod. */
import assert from "node:assert/strict";
import { cronJob, node, objectOf, withFork } from "../../../tests/fork_objects.ts";
import { adviseNodes } from "./nodes.ts";

Deno.test("a node that a local volume or a CronJob needs stays", () => {
  const backup = cronJob("backup", "0 3 * * *");
  backup.spec.jobTemplate.spec.template.spec.nodeSelector = { tape: "yes" };
  const matchExpressions = [{ key: "kubernetes.io/hostname", operator: "In", values: ["b"] }];
  const spec = {
    ...{ local: { path: "/data" }, claimRef: { namespace: "default", name: "data" } },
    ...{ accessModes: ["ReadWriteOnce"], capacity: { storage: "1Gi" } },
    nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
  };
  const nodes = [node("a", 8, { labels: { tape: "yes" } }), node("b", 4), node("c", 2)];
  return withFork(
    [...nodes, backup, objectOf("v1", "PersistentVolume", "pv", { spec })],
    async (fork) => {
      const { removals, steps } = await adviseNodes(fork, { keep: ["c"] });
      const expected = /CronJob default\/backup.*PersistentVolume pv/;
      assert.match(JSON.stringify(removals.map(({ blockers }) => blockers)), expected);
      assert.deepEqual(steps, []);
    },
  );
});
