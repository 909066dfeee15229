/**
 * Conservative backfilling: every job gets a reservation when it arrives, so no later job delays
 * it. After an early end, each reservation moves forward if it can, in the order of arrival.
 * Source: Mu'alem and Feitelson, "Utilization, Predictability, Workloads, and User Runtime
 * Estimates in Scheduling the IBM SP2 with Backfilling", TPDS 2001.
 */
import type { Job, QueuePolicy } from "../queue_policy.ts";

export default function conservativeBackfill(): QueuePolicy {
  /** The start time of each pending job, in the order of arrival. */
  const starts = new Map<Job, number>();
  return {
    schedule(cluster) {
      const { nowMillis, changes } = cluster;
      const reserve = (job: Job) => starts.set(job, cluster.reserve(job)?.startMillis ?? Infinity);
      for (const job of starts.keys()) if (job.state !== "pending") starts.delete(job);
      // The plan is void if a node or a pod without a job changes, or a job exceeds its estimate.
      const isBroken = changes.length === 0 ||
        changes.some(({ kind }) => kind === "node" || kind === "interruption") ||
        starts.values().some((startMillis) => startMillis < nowMillis);
      if (isBroken) {
        for (const job of starts.keys()) cluster.unreserve(job);
        starts.clear();
        for (const job of cluster.pending()) reserve(job);
      } else {
        const isEarly = changes.some((it) => it.kind === "end" && it.job.remainingMillis > 0);
        for (const job of isEarly ? starts.keys() : []) reserve(job);
        for (const change of changes) {
          if (change.kind === "arrival" && change.job.state === "pending") reserve(change.job);
        }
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
