/** Tests of the audit events of a real kubelet. */
import assert from "node:assert/strict";
import { describe, matchChanges } from "../../system/audit_revisions.ts";
import {
  RUNTIME_NEEDS,
  runtimeFlags,
  startRuntime,
  TEST_IMAGE,
} from "../../system/runtime/start.ts";
import { systemTest } from "../../system/tools.ts";
import { assertNodeUsers, nameOf, record } from "../../system/audit_record.ts";

systemTest("the audit log names the node for the kubelet of balsa up", [
  "kubectl-1.36",
  ...RUNTIME_NEEDS,
], async () => {
  const runtime = await startRuntime();
  const { changes, log } = await record(
    runtimeFlags(runtime),
    async (kubectl, seen) => {
      await kubectl.ok(`run real --image ${TEST_IMAGE} --command -- sleep 3600`);
      await seen(
        "pods",
        ({ object }) => object.metadata.name === "real" && object.status.phase === "Running",
      );
      await kubectl.ok("delete pod real --grace-period=1");
      await seen("pods", ({ isDeletion }) => isDeletion);
    },
  ).finally(() => runtime.stop());
  const matched = matchChanges(changes, log);
  assert.deepEqual(changes.filter((change) => matched.get(change) === undefined).map(nameOf), []);
  assertNodeUsers(matched);
  assert.deepEqual(log.filter(({ responseStatus }) => responseStatus?.code === 403), []);
  const token = `system:node:${Deno.hostname().toLowerCase()} create serviceaccounts/token`;
  assert(log.some((event) => describe(event) === token));
});
