/**
 * Least attained service with two levels, which needs no estimates. A job drops to the lower level
 * when it has used a threshold of GPU seconds. Jobs of the upper level evict those of the lower one, and
 * each level goes by arrival. Priorities come before levels. A job without GPUs is charged for its CPUs.
 * Source: Gu et al., "Tiresias: A GPU Cluster Manager for Distributed Deep Learning", NSDI 2019
 * (Tiresias-L, without promotion of starving jobs).
 */
import type { Cluster, Job, QueuePolicy } from "../queue_policy.ts";

/** The running jobs that a job can evict, the last first. */
function runningBehind(cluster: Cluster, job: Job, levelOf: (job: Job) => number): Job[] {
  const own = levelOf(job);
  const behind: { other: Job; priority: number; level: number }[] = [];
  for (const other of cluster.running()) {
    const { priority } = other;
    const level = levelOf(other);
    if ((job.priority - priority || level - own || other.id - job.id) > 0) {
      behind.push({ other, priority, level });
    }
  }
  return behind.sort((a, b) =>
    a.priority - b.priority || b.level - a.level || b.other.id - a.other.id
  )
    .map(({ other }) => other);
}

export default function tiresias(): QueuePolicy {
  let threshold = 3200;
  /** Run time that a job has left in the upper level. */
  const creditMillis = ({ requests, ranMillis }: Job): number => {
    const units = (requests.gpuMilli || requests.cpuMilli) / 1000;
    return Math.ceil(1000 * threshold / units - ranMillis);
  };
  const levelOf = (job: Job): number => creditMillis(job) > 0 ? 0 : 1;
  const compare = (a: Job, b: Job): number =>
    b.priority - a.priority || levelOf(a) - levelOf(b) || a.id - b.id;
  return {
    // A sweep reaches every policy with that name, and users' own often have a `threshold`.
    parameters: { threshold_gpu_seconds: threshold },
    setup: ({ parameters }) => void (threshold = Number(parameters.threshold_gpu_seconds)),
    order: (job) => [-job.priority, levelOf(job)],
    schedule(cluster) {
      let behind: Job[] | undefined;
      for (const job of cluster.preemptors()) {
        if (cluster.start(job)) continue;
        behind ??= runningBehind(cluster, job, levelOf);
        // For later jobs, the list only shrinks.
        behind.length = behind.findLastIndex((other) => compare(job, other) < 0) + 1;
        if (behind.length === 0) {
          cluster.startFitting();
          break;
        }
        const victims = cluster.victims(job, behind);
        if (victims === null) continue;
        for (const victim of victims) cluster.evict(victim);
        cluster.start(job);
        behind = behind.filter(({ state }) => state === "running");
      }
      const credits = cluster.first() ? cluster.running().map(creditMillis) : [];
      const next = credits.reduce((least, it) => it > 0 && it < least ? it : least, Infinity);
      cluster.wake(cluster.nowMillis + next);
    },
  };
}
