/** Gavel's workload: each job has a column with its speed for each model of GPU. */
import type { WorkloadModel } from "../../simulation/model/workload_model.ts";

export default {
  speed: (job, [node]) => Number(job.labels[node.gpuModel]),
  metrics: {
    /** The mean completion time of the last fifth of the jobs, when the cluster is full. */
    jct_hours({ jobs }) {
      const last = jobs.slice(Math.floor(0.8 * jobs.length));
      const millis = last.reduce((sum, job) => sum + job.endMillis! - job.arrivalMillis!, 0);
      return millis / last.length / 3_600_000;
    },
  },
} satisfies WorkloadModel;
