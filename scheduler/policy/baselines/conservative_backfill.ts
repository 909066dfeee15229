/**
 * Conservative backfilling: every job gets a reservation when it arrives, so no later job delays
 * it. After an early end, each reservation moves forward if it can, in the order of the queue. A job with a higher priority takes its place before the others.
 * Source: Mu'alem and Feitelson, "Utilization, Predictability, Workloads, and User Runtime
 * Estimates in Scheduling the IBM SP2 with Backfilling", TPDS 2001.
 */
import type { Job, QueuePolicy } from "../queue_policy.ts";

export default function conservativeBackfill(): QueuePolicy {
  /** The start time of each pending job, in the order of the queue. */
  const starts = new Map<Job, number>();
  /** No job in `starts` has a lower one. */
  let lowestPriority = Infinity;
  return {
    order: (job) => -job.priority,
    schedule(cluster) {
      const { nowMillis, changes } = cluster;
      const reserve = (job: Job) => {
        starts.set(job, cluster.reserve(job)?.startMillis ?? Infinity);
        lowestPriority = Math.min(lowestPriority, job.priority);
      };
      const arrivals = changes.flatMap((it) => it.kind === "arrival" ? [it.job] : [])
        .sort((a, b) => b.priority - a.priority);
      for (const job of starts.keys()) if (job.state !== "pending") starts.delete(job);
      // The plan is void if a job overtakes others or exceeds its estimate, or if a node or a pod
      // without a job changes.
      const isBroken = changes.length === 0 || arrivals[0]?.priority > lowestPriority ||
        changes.some(({ kind }) => kind === "node" || kind === "interruption") ||
        starts.values().some((startMillis) => startMillis < nowMillis);
      if (isBroken) {
        for (const job of starts.keys()) cluster.unreserve(job);
        starts.clear();
        lowestPriority = Infinity;
        for (const job of cluster.pending()) reserve(job);
      } else {
        const isEarly = changes.some((it) => it.kind === "end" && it.job.remainingMillis > 0);
        for (const job of isEarly ? starts.keys() : []) reserve(job);
        for (const job of arrivals) if (job.state === "pending") reserve(job);
      }
      let nextMillis = Infinity;
      for (const [job, startMillis] of starts) {
        if (startMillis <= nowMillis) cluster.start(job);
        else nextMillis = Math.min(nextMillis, startMillis);
      }
      // A reservation can begin where another one ended before that one moved forward.
      cluster.wake(nextMillis);
    },
  };
}
