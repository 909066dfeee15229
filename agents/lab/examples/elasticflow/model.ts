/** The measured speeds of each job, and the share of jobs that meet their deadlines. */
import type { WorkloadModel } from "../../simulation/model/workload_model.ts";
import { deadlineOf, speedsOf } from "./jobs.ts";

const model: WorkloadModel = {
  speed: (job, nodes) => speedsOf(job)[Math.floor(Math.log2(nodes.length))],
  metrics: {
    in_time_percent: ({ jobs }) =>
      100 * jobs.filter((job) => (job.endMillis ?? Infinity) <= deadlineOf(job)).length /
      jobs.length,
  },
  maximize: ["in_time_percent"],
};

export default model;
