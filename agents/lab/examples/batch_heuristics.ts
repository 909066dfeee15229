/**
 * The heuristics with which RLScheduler is compared. The job with the lowest score is chosen, and
 * keeps its turn until it fits.
 * Source: Zhang et al., "RLScheduler: An Automated HPC Batch Job Scheduler Using Reinforcement
 * Learning", SC 2020, table III.
 */
import type { Cluster, Job, QueuePolicy } from "../../../scheduler/mod.ts";

type Score = (submitted: number, seconds: number, cpus: number) => number;

/** The published values were computed with this instead of a job's waiting time. */
const waitOf = (submitted: number): number => -1 - submitted;

const SCORES: Readonly<Record<string, Score>> = {
  fcfs: (submitted) => submitted,
  wfp3: (submitted, seconds, cpus) => -((waitOf(submitted) / seconds) ** 3) * cpus,
  // The small number keeps the score of a job with one CPU finite.
  unicep: (submitted, seconds, cpus) => -waitOf(submitted) / (Math.log2(cpus + 1e-15) * seconds),
  sjf: (_submitted, seconds) => seconds,
  f1: (submitted, seconds, cpus) => Math.log10(seconds) * cpus + 870 * Math.log10(submitted),
};

let score = SCORES.fcfs;
let backfills = false;
let chosen: { readonly job: Job; readonly startMillis: number } | null = null;

function backfill(cluster: Cluster, beforeMillis: number): void {
  for (const job of [...cluster.pending()].sort((a, b) => a.id - b.id)) {
    if (cluster.nowMillis + job.estimateMillis < beforeMillis) cluster.start(job);
  }
}

export default {
  parameters: { score: "fcfs", backfill: false },
  setup({ parameters }): void {
    score = SCORES[String(parameters.score)];
    if (score === undefined) throw new Error(`score is one of ${Object.keys(SCORES).join(", ")}`);
    backfills = parameters.backfill === true;
  },
  order: (job) =>
    score(job.arrivalMillis / 1000, job.estimateMillis / 1000, job.requests.cpuMilli / 1000),
  schedule(cluster): void {
    for (let job; (job = chosen?.job ?? cluster.first()) !== undefined; chosen = null) {
      if (cluster.start(job)) continue;
      chosen ??= { job, startMillis: cluster.reserve(job)!.startMillis };
      // Unlike in EASY, a job that would run past that time never starts early.
      cluster.unreserve(job);
      if (backfills) backfill(cluster, chosen.startMillis);
      return;
    }
  },
} satisfies QueuePolicy;
