/**
 * Defragmentation by migration. If the first job by priority and arrival does not fit although the cluster has enough free
 * resources, jobs with one pod move from the emptiest nodes to fuller ones until it fits. Other jobs
 * start whenever they fit.
 * Source: the packing by migration of Xiao et al., "Gandiva", OSDI 2018.
 */
import type { Cluster, Job, Node, QueuePolicy } from "../queue_policy.ts";

function makeRoom(cluster: Cluster, job: Job): void {
  const { capacity } = cluster;
  const usage = cluster.usage();
  const isShort = ([name, amount]: [string, number]) =>
    amount > capacity[name] - (usage[name] ?? 0);
  if (Object.entries(job.requests).some(isShort)) return;
  const resource = job.requests.gpuMilli > 0 ? "gpuMilli" : "cpuMilli";
  const used = (node: Node) => node.capacity[resource] - node.free[resource];
  for (const { name } of cluster.nodes().sort((a, b) => used(a) - used(b))) {
    for (const other of cluster.node(name).jobs) {
      if (
        other.pods > 1 || other.priority > job.priority || !other.isEvictable ||
        other.requests[resource] === 0
      ) continue;
      // Each move makes the load more uneven, so no job moves back and forth.
      const least = used(cluster.node(name));
      const target = cluster.scores(other)
        .find(({ node }) => node !== name && used(cluster.node(node)) >= least);
      if (target === undefined) continue;
      cluster.migrate(other, target.node);
      if (cluster.fits(job)) return;
    }
  }
}

export default function defrag(): QueuePolicy {
  return {
    order: (job) => -job.priority,
    schedule(cluster) {
      for (const job of cluster.pending()) {
        if (!cluster.fits(job)) makeRoom(cluster, job);
        if (!cluster.start(job)) break;
      }
      cluster.startFitting();
    },
  };
}
