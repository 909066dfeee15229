/** The full run of the bench `scale`: it fills a cluster, restarts it, uses it and empties it. */
import { setTimeout as sleep } from "node:timers/promises";
import { events, namespaces, pods } from "../../agents/api/resources.ts";
import { peakResidentBytes } from "../../agents/machine/process_usage.ts";
import { until } from "../../tests/until.ts";
import type { Report } from "./scale.ts";
import { LONGEST_MILLIS, NAMESPACES, REPLICAS, ScaleCluster } from "./scale_cluster.ts";
import { type OperationId, timeOperations } from "./scale_operations.ts";

export interface FullRun {
  readonly nodes: number;
  readonly pods: number;
  readonly operations: readonly OperationId[];
}

/** Progress is printed this many times. */
const STEPS = 10;
/** One of this many Deployments has a varied template; the prime spreads them over the namespaces. */
const VARIED_EVERY = 11;
/** The node controller's grace period for the largest fleets is shorter than this. */
const WATCHED_MILLIS = 120_000;

export async function runFull(run: FullRun, report: Report): Promise<void> {
  const startMillis = performance.now();
  await using cluster = await ScaleCluster.open(run.nodes);
  report(`time until ${run.nodes} nodes are ready`, secondsSince(startMillis), "s");
  const pauseMillis = await fill(cluster, run.pods, report);
  const creationSeconds = cluster.cpuSeconds;
  report("running pods", await countRunning(cluster), "pods");
  report("peak resident memory", peakResidentBytes(cluster.process.pid) / 1e6, "MB");
  report("longest pause of the main thread", pauseMillis, "ms");
  await restart(cluster, creationSeconds, report);
  report("nodes that became NotReady", await countEvents(cluster, "NodeNotReady"), "nodes");
  report("evicted pods", await countEvents(cluster, "TaintManagerEviction"), "pods");
  await timeOperations(cluster, run.operations, report);
  await deleteNamespaces(cluster, report);
  printWarnings(cluster);
}

/** @returns the longest pause since the start of the server */
async function fill(cluster: ScaleCluster, podCount: number, report: Report): Promise<number> {
  const start = { millis: performance.now(), seconds: cluster.cpuSeconds };
  const stepPods = REPLICAS * Math.ceil(podCount / STEPS / REPLICAS);
  let longestMillis = (await cluster.probe()).pauseMillis;
  for (let created = 0; created < podCount;) {
    const count = Math.min(stepPods, podCount - created);
    await cluster.fill(count, (number) => number % VARIED_EVERY === 1 ? "varied" : "small");
    created += count;
    const { pauseMillis } = await cluster.probe();
    longestMillis = Math.max(longestMillis, pauseMillis);
    const megabytes = Math.round(peakResidentBytes(cluster.process.pid) / 1e6);
    const seconds = Math.round(secondsSince(start.millis));
    console.log(
      `${created} pods after ${seconds} s; peak ${megabytes} MB, pause ${
        Math.round(pauseMillis)
      } ms`,
    );
  }
  report("time to start the pods", secondsSince(start.millis), "s");
  report("CPU time per pod", 1e6 * (cluster.cpuSeconds - start.seconds) / podCount, "µs");
  return longestMillis;
}

/** The restart ends when a new Deployment runs, so every component has read the whole cluster. */
async function restart(
  cluster: ScaleCluster,
  creationSeconds: number,
  report: Report,
): Promise<void> {
  printWarnings(cluster);
  await cluster.stop();
  const startMillis = performance.now();
  await cluster.start();
  await cluster.fill(1, () => "small");
  report("restart: time until a new pod runs", secondsSince(startMillis), "s");
  report(
    "restart: CPU time over that of the creation",
    cluster.cpuSeconds / creationSeconds,
    "times",
  );
  await sleep(WATCHED_MILLIS);
  report("restart: longest pause of the main thread", (await cluster.probe()).pauseMillis, "ms");
  report("restart: peak resident memory", peakResidentBytes(cluster.process.pid) / 1e6, "MB");
}

async function deleteNamespaces(cluster: ScaleCluster, report: Report): Promise<void> {
  const { client } = cluster;
  await cluster.probe();
  const startMillis = performance.now();
  for (const name of NAMESPACES) await client.delete(namespaces, { name });
  const areGone = async () => {
    const { items } = await client.list(namespaces);
    return items.every(({ metadata }) => !NAMESPACES.includes(metadata.name!));
  };
  await until(areGone, 1000, LONGEST_MILLIS);
  report("delete all namespaces", secondsSince(startMillis), "s");
  report("delete all namespaces: longest pause", (await cluster.probe()).pauseMillis, "ms");
}

/** Counts the pods of the bench's namespaces, except those in another phase than Running. */
async function countRunning({ client }: ScaleCluster): Promise<number> {
  let count = 0;
  for (const namespace of NAMESPACES) {
    const first = await client.list(pods, { namespace, limit: 1 });
    const others = await client.list(pods, { namespace, fieldSelector: "status.phase!=Running" });
    count += first.items.length + (first.metadata.remainingItemCount ?? 0) - others.items.length;
  }
  return count;
}

async function countEvents({ client }: ScaleCluster, reason: string): Promise<number> {
  let count = 0;
  for (const namespace of ["default", ...NAMESPACES]) {
    const { items } = await client.list(events, { namespace, fieldSelector: `reason=${reason}` });
    count += items.length;
  }
  return count;
}

/** A lost election, a shortage of memory and dropped Events are all logged as warnings. */
function printWarnings({ process }: ScaleCluster): void {
  const warnings = process.printed().split("\n").filter((line) => /\b(warn|error)/i.test(line));
  console.log(
    [`The server has logged ${warnings.length} warnings.`, ...warnings.slice(0, 20)].join("\n"),
  );
}

function secondsSince(startMillis: number): number {
  return (performance.now() - startMillis) / 1000;
}
