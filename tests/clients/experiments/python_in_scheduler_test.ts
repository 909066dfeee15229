/** Tests of policies in Python in a running scheduler. */
import assert from "node:assert/strict";
import { checkPolicy } from "../../../agents/kube_scheduler/policy/follow_policy.ts";
import { checkEndsWithScheduler, fileOf, start } from "../../support/followed_policies.ts";
import { systemTest } from "../../system/tools.ts";

systemTest("a policy in Python filters and scores", ["python"], async () => {
  const { policy, place } = await start(
    await fileOf(
      "mine.py",
      'def filter(pod, node):\n    return node.name != "c" or "c is mine"\n' +
        'def score(pod, node):\n    return {"a": 10, "b": 50, "c": 90}[node.name]\n',
    ),
  );
  assert.deepEqual([place(), place()], ["b", "b"]);
  policy.stop();
});

systemTest("a cluster rejects an oracle in Python", ["python"], async () => {
  const text = "oracle = True\norder = lambda job: job.duration_millis";
  await assert.rejects(checkPolicy(await fileOf("oracle.py", text)), /it is an oracle/);
});

systemTest(
  "the endless loop of a Python policy ends if the scheduler is killed",
  ["python"],
  () =>
    checkEndsWithScheduler(
      "loops.py",
      "import os\ndef score(pod, node):\n    print(os.getpid())\n    while True: pass",
    ),
);
