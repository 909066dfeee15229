/** Tests of the metrics of jobs in a run with controllers. */
import assert from "node:assert/strict";
import type { Pod } from "../../../api/types.ts";
import { PodHistory } from "./pod_history.ts";

Deno.test("each wave of a gang is one job, and so is each pod of another group", () => {
  const history = new PodHistory(["default/gang"]);
  const play = (podGroupName: string, uids: string[], seconds: number[]) =>
    ["Pending", "Running", "Succeeded"].forEach((phase, at) => {
      const spec = { containers: [], schedulingGroup: { podGroupName }, nodeName: at ? "n" : "" };
      for (const uid of uids) {
        const pod = { metadata: { uid, namespace: "default" }, spec, status: { phase } };
        history.observe(pod as Pod, 1000 * seconds[at]);
      }
    });
  play("gang", ["a", "b", "c"], [0, 40, 100]);
  play("gang", ["d", "e", "f"], [100, 100, 160]);
  play("basic", ["g", "h"], [160, 160, 180]);
  const { count, waitingSeconds, completionSeconds } = history.jobs;
  assert.deepEqual([count, waitingSeconds.mean, completionSeconds.mean], [4, 10, 50]);
});

Deno.test("a deleted pod that stays on a failed node is no unfinished job", () => {
  const history = new PodHistory([]);
  const metadata = { uid: "a", namespace: "default", annotations: { "balsa.dev/duration": "9m" } };
  const spec = { containers: [], restartPolicy: "Never", nodeName: "n" };
  const pod = { metadata, spec, status: { phase: "Running" } } as Pod;
  history.observe(pod, 0);
  assert.equal(history.jobs.unfinished, 1);
  const deletionTimestamp = "2026-01-01T00:06:00Z";
  history.observe({ ...pod, metadata: { ...metadata, deletionTimestamp } }, 350_000);
  assert.deepEqual([history.jobs.unfinished, history.jobs.ended], [undefined, 0]);
});
