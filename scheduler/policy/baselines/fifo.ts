/** First in, first out: no job starts before an earlier one, unless it has a higher priority. */
import type { QueuePolicy } from "../queue_policy.ts";

export default function fifo(): QueuePolicy {
  return {
    order: (job) => -job.priority,
    schedule(cluster) {
      for (const job of cluster.pending()) {
        if (!cluster.start(job)) break;
      }
    },
  };
}
