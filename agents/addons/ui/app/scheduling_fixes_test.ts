/** Tests of the fixes that the explanation of a pending pod offers. */
import assert from "node:assert/strict";
import { fixOf } from "./scheduling_fixes.ts";

Deno.test("a fix keeps other tolerations, and is offered only where it is allowed and safe", () => {
  const other = { key: "other" };
  assert.deepEqual(
    fixOf("untolerated taint a.io/gpu=yes:NoSchedule", "Pod")!.patchOf({ tolerations: [other] }),
    {
      tolerations: [other, {
        key: "a.io/gpu",
        operator: "Equal",
        value: "yes",
        effect: "NoSchedule",
      }],
    },
  );
  const { patchOf } = fixOf("nodeSelector disk=nvme", "Deployment")!;
  assert.deepEqual(patchOf({ nodeSelector: { disk: "nvme" } }), { nodeSelector: { disk: null } });
  assert.throws(() => patchOf({ nodeSelector: { disk: "ssd" } }), /has no nodeSelector disk=nvme/);
  assert.equal(fixOf("nodeSelector disk=nvme", "Pod"), null);
  assert.equal(fixOf("untolerated taint gpu:NoSchedule", "Job"), null);
  assert.equal(fixOf("untolerated taint node.kubernetes.io/not-ready:NoSchedule", "Pod"), null);
  assert.equal(fixOf("requests cpu 2", "Deployment"), null);
});
