/**
 * A worker thread of experiments: receives an experiment, then its tasks, then the next one. For
 * each task it sends completed fractions, and then the result.
 */
import { runTask, type Task, type WorkloadExperiment } from "./experiment.ts";
import { forbidExit } from "./policies/forbid_exit.ts";

forbidExit();
const scope = self as unknown as Worker;
let experiment: WorkloadExperiment;

scope.onmessage = async ({ data }: MessageEvent<WorkloadExperiment | Task>) => {
  if ("trace" in data) experiment = data;
  else scope.postMessage(await runTask(experiment, data, undefined, (it) => scope.postMessage(it)));
};
