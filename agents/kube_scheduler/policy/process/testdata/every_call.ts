/** A policy that makes every call. Each value that it sees changes its output and its decisions. */
import type { Cluster, Job, QueuePolicy } from "../../../../../scheduler/mod.ts";

let state = 1;
const kept: Job[] = [];

function mix(...values: (string | number | boolean | null | undefined)[]): void {
  for (const it of values) {
    const number = typeof it === "string" ? it.length + (it.at(-1) ?? " ").charCodeAt(0) : it;
    const value = (number ?? Infinity) === Infinity ? 7 : Math.floor(Number(number));
    state = (state * 31 + value % 1000003) % 1000003;
  }
}

function draw(count: number): number {
  mix(17);
  return state % count;
}

function see(job: Job): void {
  mix(job.id, job.name, job.tenant, job.priority, job.pods, job.minPods, job.state);
  mix(job.requests.cpuMilli, job.podRequests.gpuMilli, job.requests["example.com/none"] ?? 0);
  mix(job.arrivalMillis, job.estimateMillis, job.startMillis, job.isEvictable);
  mix(job.ranMillis, job.doneMillis, job.remainingMillis, ...job.nodes, ...job.gpus.flat());
}

function treat(cluster: Cluster, job: Job): void {
  see(job);
  const choice = draw(12);
  if (choice === 0) {
    cluster.estimate(job, job.id % 3 === 0 ? Infinity : 1000 * job.id);
    cluster.hold(job);
    kept.push(job);
  } else if (choice === 1) {
    const reservation = cluster.reserve(job);
    if (reservation) mix(reservation.startMillis, ...reservation.nodes);
    cluster.unreserve(job);
  } else if (choice === 2) {
    for (const victim of cluster.victims(job, cluster.running().slice(-2)) ?? []) {
      cluster.evict(victim);
      see(victim);
    }
    mix(cluster.start(job));
  } else if (choice === 3) {
    for (const { node, score } of cluster.scores(job)) {
      mix(node, score);
      if (job.state === "pending" && cluster.fits(job, node)) cluster.bind(job, node);
    }
  } else if (choice === 4) mix(cluster.start(job, job.minPods));
  else if (choice === 5 && job.id % 2) cluster.rank(job, -Infinity, "front");
}

function schedule(cluster: Cluster): void {
  mix(cluster.nowMillis, cluster.capacity.cpuMilli, cluster.usage("a").gpuMilli);
  for (const change of cluster.changes) {
    mix(change.kind);
    if ("job" in change) see(change.job);
  }
  for (const job of kept.splice(0).reverse()) {
    see(job);
    if (job.state === "held") cluster.release(job);
  }
  const iteration = (["pending", "contenders", "preemptors", "fitting"] as const)[draw(4)];
  for (const job of cluster[iteration]()) {
    if (draw(4) === 0) treat(cluster, job);
  }
  for (const name of cluster.queues()) mix(name, cluster.first(name)?.id);
  for (const node of cluster.nodes()) {
    mix(node.name, node.free.cpuMilli, ...node.freeGpuMilli, cluster.node(node.name).jobs.length);
    node.jobs.forEach(see);
  }
  for (const job of cluster.running().slice(0, 1)) {
    const isSame = cluster.job(job.id) === job;
    mix(isSame, cluster.resize(job, job.minPods + draw(job.pods - job.minPods + 1)));
    const names = cluster.filter(job);
    try {
      cluster.migrate(job, names.length > 0 && draw(2) ? names.at(-1)! : "n0");
    } catch (error) {
      mix((error as Error).message);
    }
  }
  for (const job of cluster.startFitting()) {
    see(job);
    kept.push(job);
  }
  if (cluster.running().length > 0 && draw(5) === 0) cluster.wake(cluster.nowMillis + 1500);
  console.error(String(state));
}

export default {
  order(job) {
    see(job);
    return [draw(3), job.remainingMillis];
  },
  queue: (job) => job.tenant,
  schedule,
} satisfies QueuePolicy;
