/**
 * Dominant resource fairness: the tenant with the lowest share of its most used resource starts its
 * first job that fits, by priority and arrival.
 * Source: Ghodsi et al., "Dominant Resource Fairness", NSDI 2011.
 */
import type { Cluster, QueuePolicy } from "../queue_policy.ts";

function dominantShare(cluster: Cluster, tenant: string): number {
  const usage = Object.entries(cluster.usage(tenant));
  return Math.max(...usage.map(([name, used]) => used / (cluster.capacity[name] || Infinity)));
}

export default function drf(): QueuePolicy {
  return {
    order: (job) => -job.priority,
    queue: (job) => job.tenant,
    schedule(cluster) {
      const shares = new Map(cluster.queues().map((it) => [it, dominantShare(cluster, it)]));
      while (shares.size > 0) {
        const [tenant] = [...shares].reduce((least, next) => next[1] < least[1] ? next : least);
        const [job] = cluster.fitting(tenant);
        if (job !== undefined && cluster.start(job)) {
          shares.set(tenant, dominantShare(cluster, tenant));
        } else shares.delete(tenant);
      }
    },
  };
}
