/** Makes a policy of a function that assigns all GPUs once a minute. */
import type { Cluster, Job, QueuePolicy } from "../../../../scheduler/mod.ts";
import { applicationOf, type Batch, GPUS_PER_NODE } from "./applications.ts";

export const ROUND_MILLIS = 60_000;

/** By job, the node of each of its GPUs; an absent job gets none. */
export type Allocation = ReadonlyMap<Job, readonly string[]>;

export interface Rounds {
  /** @param jobs in the order of their arrival */
  allocate(jobs: readonly Job[], nodes: readonly string[], nowMillis: number): Allocation;
  /** Called for each running job after the allocation. */
  batchOf(job: Job): Batch;
}

export function inRounds(rounds: Rounds): NonNullable<QueuePolicy["schedule"]> {
  return (cluster: Cluster): void => {
    const { nowMillis } = cluster;
    const jobs = [...cluster.running(), ...cluster.pending()].sort((a, b) => a.id - b.id);
    if (jobs.length === 0) return;
    cluster.wake((Math.floor(nowMillis / ROUND_MILLIS) + 1) * ROUND_MILLIS);
    if (nowMillis % ROUND_MILLIS !== 0) return;
    const allocation = rounds.allocate(jobs, cluster.nodes().map(({ name }) => name), nowMillis);
    const changed = jobs.filter((job) => `${allocation.get(job) ?? []}` !== `${job.nodes}`);
    for (const job of changed) if (job.state === "running") cluster.evict(job);
    for (const job of changed) {
      if (allocation.get(job)?.length) cluster.bind(job, allocation.get(job)!);
    }
    for (const job of cluster.running()) cluster.configure(job, { ...rounds.batchOf(job) });
  };
}

/** The batch size that its user has chosen. */
export function fixedBatch(job: Job, gpus: number = job.nodes.length): Batch {
  return applicationOf(job).divide(Number(job.labels.batch_size), gpus);
}

/** A job that keeps its number of GPUs keeps its nodes; the others fill the emptiest, in order. */
export function place(gpus: ReadonlyMap<Job, number>, nodes: readonly string[]): Allocation {
  const free = new Map(nodes.map((name) => [name, GPUS_PER_NODE]));
  const allocation = new Map<Job, readonly string[]>();
  for (const [job, count] of gpus) if (job.nodes.length === count) allocation.set(job, job.nodes);
  for (const name of [...allocation.values()].flat()) free.set(name, free.get(name)! - 1);
  for (const [job, count] of gpus) {
    if (allocation.has(job)) continue;
    const own: string[] = [];
    while (own.length < count) {
      const [name, left] = [...free].reduce((a, b) => b[1] > a[1] ? b : a);
      const taken = Math.min(left, count - own.length);
      own.push(...Array<string>(taken).fill(name));
      free.set(name, left - taken);
    }
    allocation.set(job, own);
  }
  return allocation;
}
