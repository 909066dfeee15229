/**
 * Slurm's `sched/backfill`, for the jobs of `sacct`, whose pods are on different nodes. Unlike
 * `conservative-backfill`, it plans again at each event, and reserves whole nodes also for a job that
 * needs parts of them. Reservations ignore the models of GPUs.
 * Source: Slurm's "Scheduling Configuration Guide".
 */
import type { Cluster, Job, QueuePolicy } from "../../../scheduler/mod.ts";

const RESOURCES = ["cpuMilli", "memoryBytes", "gpuMilli"];
/** Slurm's default for `bf_max_job_test`. */
const MAX_JOBS = 500;

interface Span {
  readonly fromMillis: number;
  readonly toMillis: number;
}

/** A job that has exceeded its limit is expected to end in a second. */
function endOf(job: Job, { nowMillis }: Cluster): number {
  return nowMillis + Math.max(1000, job.remainingMillis);
}

/** @returns the first nodes on which a job can run during a span; null = there are too few */
function nodesFor(
  job: Job,
  { fromMillis, toMillis }: Span,
  cluster: Cluster,
  reserved: ReadonlyMap<string, readonly Span[]>,
): string[] | null {
  const withRoom = fromMillis === cluster.nowMillis
    ? cluster.filter(job)
    : cluster.nodes().filter(({ capacity, jobs }) => {
      const staying = jobs.filter((other) => endOf(other, cluster) > fromMillis);
      return RESOURCES.every((name) =>
        [job, ...staying].reduce((sum, it) => sum + it.podRequests[name], 0) <= capacity[name]
      );
    }).map(({ name }) => name);
  const open = withRoom.filter((name) =>
    !reserved.get(name)?.some((it) => it.fromMillis < toMillis && fromMillis < it.toMillis)
  );
  return open.length < job.pods ? null : open.slice(0, job.pods);
}

const policy: QueuePolicy = {
  order: (job) => -job.priority,
  schedule(cluster) {
    const reserved = new Map<string, Span[]>();
    const times = new Set([
      cluster.nowMillis,
      ...cluster.running().map((it) => endOf(it, cluster)),
    ]);
    for (const job of Iterator.from(cluster.pending()).take(MAX_JOBS)) {
      for (const fromMillis of [...times].sort((a, b) => a - b)) {
        const span = { fromMillis, toMillis: fromMillis + Math.max(1000, job.remainingMillis) };
        const nodes = nodesFor(job, span, cluster, reserved);
        if (nodes === null) continue;
        times.add(span.toMillis);
        if (fromMillis === cluster.nowMillis) cluster.bind(job, nodes);
        else for (const name of nodes) reserved.set(name, [...reserved.get(name) ?? [], span]);
        break;
      }
    }
  },
};

export default policy;
