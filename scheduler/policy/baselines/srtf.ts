/** Shortest remaining time first: a job evicts jobs that have more time left, the longest first. */
import type { Cluster, Job, QueuePolicy } from "../queue_policy.ts";

/** The running jobs that have more time left, the longest first. */
function runningLonger(cluster: Cluster, thanMillis: number): Job[] {
  const longer: { job: Job; millis: number }[] = [];
  for (const job of cluster.running()) {
    const millis = job.remainingMillis;
    if (millis > thanMillis) longer.push({ job, millis });
  }
  return longer.sort((a, b) => b.millis - a.millis || b.job.id - a.job.id).map(({ job }) => job);
}

export default function srtf(): QueuePolicy {
  return {
    order: (job) => job.remainingMillis,
    schedule(cluster) {
      let longer: Job[] | undefined;
      for (const job of cluster.preemptors()) {
        if (cluster.start(job)) continue;
        longer ??= runningLonger(cluster, job.remainingMillis);
        // Later jobs are no shorter, so the list only shrinks.
        longer.length = longer.findLastIndex((it) => it.remainingMillis > job.remainingMillis) + 1;
        if (longer.length === 0) return void cluster.startFitting();
        const victims = cluster.victims(job, longer);
        if (victims === null) continue;
        for (const victim of victims) cluster.evict(victim);
        cluster.start(job);
        longer = longer.filter(({ state }) => state === "running");
      }
    },
  };
}
