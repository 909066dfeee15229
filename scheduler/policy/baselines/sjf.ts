/** Shortest job first, by estimate, within each priority. A job that does not fit blocks no other. */
import type { QueuePolicy } from "../queue_policy.ts";

export default function sjf(): QueuePolicy {
  return {
    // The same order as `[-priority, estimate]`, but numbers are faster to compare.
    order: (job) =>
      job.priority === 0
        ? job.estimateMillis
        : [-job.priority * Infinity, -job.priority, job.estimateMillis],
    schedule(cluster) {
      for (const job of cluster.fitting()) cluster.start(job);
    },
  };
}
