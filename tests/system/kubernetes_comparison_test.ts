/** Tests of a fixed part of `tests/compare/`: Balsa's responses match those of Kubernetes. */
import assert from "node:assert/strict";
import { playSuites, report } from "../compare/main.ts";
import { startClusters } from "../compare/servers.ts";
import { systemTest } from "./tools.ts";

/** Cases that have not begun by then are left out. */
const LONGEST_MINUTES = 2;
/** The two clusters' controllers write at different times, so a few responses differ by chance. */
const MAX_FAULTS = 0.02;

systemTest(
  "responses, objects and warnings match those of Kubernetes",
  ["kube-apiserver", "kube-controller-manager", "kube-scheduler", "etcd-3.5", "kubectl-1.36"],
  async () => {
    const clusters = await startClusters();
    try {
      const tally = await playSuites(clusters.peers, { minutes: LONGEST_MINUTES });
      let faults = 0;
      for (const { count } of tally.faults.values()) faults += count;
      assert.ok(faults <= tally.compared * MAX_FAULTS, report(tally));
      assert.ok(tally.compared > 300, `only ${tally.compared} answers were compared`);
    } finally {
      await clusters.stop();
    }
  },
);
