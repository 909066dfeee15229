/** First in, first out: no job starts before an earlier one. */
import type { QueuePolicy } from "../queue_policy.ts";

export default function fifo(): QueuePolicy {
  return {
    schedule(cluster) {
      for (const job of cluster.pending()) {
        if (!cluster.start(job)) break;
      }
    },
  };
}
