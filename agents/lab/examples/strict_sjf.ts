/**
 * Shortest job first, where a job that does not fit blocks all longer ones, unlike in `sjf`.
 * Source: the baseline SJF of Hu et al., "Characterization and Prediction of Deep Learning Workloads
 * in Large-Scale GPU Datacenters", SC 2021.
 */
import type { QueuePolicy } from "../../../scheduler/mod.ts";

const strictSjf: QueuePolicy = {
  order: (job) => job.estimateMillis,
  schedule(cluster) {
    for (const job of cluster.pending()) {
      if (!cluster.start(job)) break;
    }
  },
};

export default strictSjf;
