/**
 * EASY backfilling: jobs start by priority and arrival. The first that does not fit gets a reservation, and later
 * jobs can start if they don't delay it.
 * Source: Lifka, "The ANL/IBM SP Scheduling System", 1995; Mu'alem and Feitelson, TPDS 2001.
 */
import type { Job, QueuePolicy } from "../queue_policy.ts";

export default function easyBackfill(): QueuePolicy {
  let reserved: Job | undefined;
  return {
    order: (job) => -job.priority,
    schedule(cluster) {
      let head = cluster.first();
      // An interrupted job, or one with a higher priority, can have taken the front of the queue.
      if (reserved !== undefined && reserved !== head) cluster.unreserve(reserved);
      while (head !== undefined && cluster.start(head)) head = cluster.first();
      reserved = head;
      if (head === undefined) return;
      cluster.reserve(head);
      for (const job of cluster.fitting()) {
        cluster.start(job);
        // The reservation can move to this job's nodes, which leaves idle nodes for longer jobs.
        if (head.state === "pending") cluster.reserve(head);
      }
    },
  };
}
