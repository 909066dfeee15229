/** Tests that webhooks, metrics adapters and CSI sidecars get from Balsa what Kubernetes sends. */
import assert from "node:assert/strict";
import { REPEATS, report } from "../../compare/main.ts";
import { compareOutgoing } from "../../compare/outgoing/main.ts";
import { systemTest } from "../../system/tools.ts";

systemTest(
  "requests to other programs, and the claims of tokens, match those of Kubernetes",
  ["kube-apiserver", "kube-controller-manager", "etcd-3.5"],
  async () => {
    const tally = await compareOutgoing({ selection: {}, repeats: REPEATS });
    assert.ok(tally.faults.size === 0 && tally.compared > 350, report(tally));
  },
);
