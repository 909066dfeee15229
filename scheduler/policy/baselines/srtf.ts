/** Shortest remaining time first: a job evicts jobs that have more time left, the longest first. */
import type { QueuePolicy } from "../queue_policy.ts";

export default function srtf(): QueuePolicy {
  return {
    order: (job) => job.remainingMillis,
    schedule(cluster) {
      for (const job of cluster.contenders()) {
        if (cluster.start(job)) continue;
        const longer = cluster.running()
          .filter((other) => other.remainingMillis > job.remainingMillis)
          .sort((a, b) => b.remainingMillis - a.remainingMillis || b.id - a.id);
        // Later jobs are no shorter, so they can't evict either.
        if (longer.length === 0) return void cluster.startFitting();
        const victims = cluster.victims(job, longer);
        if (victims === null) continue;
        for (const victim of victims) cluster.evict(victim);
        cluster.start(job);
      }
    },
  };
}
