/** Shortest job first, by estimate, within each priority. A job that does not fit blocks no other. */
import type { QueuePolicy } from "../queue_policy.ts";

export default function sjf(): QueuePolicy {
  return {
    order: (job) => [-job.priority, job.estimateMillis],
    schedule(cluster) {
      for (const job of cluster.fitting()) cluster.start(job);
    },
  };
}
