/**
 * Shortest remaining time first, within each priority: a job evicts jobs that have a lower priority,
 * or the same one and more time left.
 */
import type { Cluster, Job, QueuePolicy } from "../queue_policy.ts";

function isBehind(other: Job, priority: number, millis: number): boolean {
  return other.priority === priority ? other.remainingMillis > millis : other.priority < priority;
}

/** The running jobs that a job can evict, the last first. */
function runningBehind(cluster: Cluster, { priority, remainingMillis }: Job): Job[] {
  const behind: { job: Job; priority: number; millis: number }[] = [];
  for (const job of cluster.running()) {
    if (!isBehind(job, priority, remainingMillis)) continue;
    behind.push({ job, priority: job.priority, millis: job.remainingMillis });
  }
  return behind.sort((a, b) =>
    a.priority - b.priority || b.millis - a.millis || b.job.id - a.job.id
  )
    .map(({ job }) => job);
}

export default function srtf(): QueuePolicy {
  return {
    order: (job) => [-job.priority, job.remainingMillis],
    schedule(cluster) {
      let behind: Job[] | undefined;
      for (const job of cluster.preemptors()) {
        if (cluster.start(job)) continue;
        behind ??= runningBehind(cluster, job);
        // For later jobs, the list only shrinks.
        behind.length =
          behind.findLastIndex((it) => isBehind(it, job.priority, job.remainingMillis)) + 1;
        if (behind.length === 0) return void cluster.startFitting();
        const victims = cluster.victims(job, behind);
        if (victims === null) continue;
        for (const victim of victims) cluster.evict(victim);
        cluster.start(job);
        behind = behind.filter(({ state }) => state === "running");
      }
    },
  };
}
