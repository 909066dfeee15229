/** A worker thread of experiments: receives an experiment, then its tasks, then the next one. */
import { type Experiment, runTask, type Task } from "./experiment.ts";

const scope = self as unknown as Worker;
let experiment: Experiment;

scope.onmessage = async ({ data }: MessageEvent<Experiment | Task>) => {
  if ("trace" in data) experiment = data;
  else scope.postMessage(await runTask(experiment, data));
};
