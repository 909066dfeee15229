/** Tests of the results by job. */
import assert from "node:assert/strict";
import { jobResultOf } from "./job_results.ts";

Deno.test("a gang waits from its last pod's arrival, and the makespan counts from the first", () => {
  const pod = { gang: "g", durationMillis: 10_000 };
  const { waitingSeconds, completionSeconds, makespanSeconds } = jobResultOf(
    { pods: [pod, pod] },
    {
      arrivalMillis: Float64Array.of(0, 100_000),
      startMillis: Float64Array.of(105_000, 105_000),
      waitedMillis: Float64Array.of(105_000, 5_000),
      endMillis: Float64Array.of(115_000, 115_000),
      stops: new Uint32Array(2),
    },
    { lostGpuHours: 0, lostCpuHours: 0 },
  );
  assert.deepEqual([waitingSeconds.mean, completionSeconds.mean, makespanSeconds], [5, 15, 115]);
});
