/** Tests of whole simulations from users' files: each gives the right figure, or an error. */
import assert from "node:assert/strict";
import { simulateFiles } from "../../../tests/support/simulated_files.ts";

const GPU_NODE = ["sn,cpu_milli,memory_mib,gpu,model", "n,64000,262144,8,V100"];

Deno.test("policies that make the same decisions have the same costs of evictions", async () => {
  const jobs = ["arrival,duration,gpus,priority", "0,1000,8,0", "900,10,8,1"];
  const policies = ["default", "srtf"];
  for (const [onEviction, seconds] of [[null, 960], ["lose", 960], ["save", 510]] as const) {
    const runs = await simulateFiles(GPU_NODE, jobs, { policies, onEviction });
    assert.deepEqual(runs.map((it) => it.completion_mean_seconds), [seconds, seconds]);
  }
});
