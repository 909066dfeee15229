/** Checks that no write fails during an upgrade, and that none waits longer than two seconds. */
import assert from "node:assert/strict";
import { clientOf } from "../../system/cluster.ts";
import { RunDelay } from "../run_delay.ts";
import { BalancedWriter } from "../../system/servers/balanced_writer.ts";
import { Balancer } from "../../system/servers/balancer.ts";
import { HollowWorkload } from "./hollow_workload.ts";
import { pause, Watching } from "./load.ts";
import { until } from "../../until.ts";
import { isSoak } from "../../scale.ts";

const LONGEST_MILLIS = 2_000;
const WRITERS = 3;
/** The servers are left alone for this long before and after each upgrade. */
export const REST_MILLIS = isSoak ? 1_000 : 400;

interface Cluster {
  /** Ports of the API servers. */
  readonly ports: readonly number[];
  readonly kubeconfig: string;
  readonly pids: () => readonly number[];
}

/**
 * Upgrades a cluster that runs pods, while clients write to it and watch it.
 * @returns names of the objects they created
 */
export async function upgradeUnderWrites(
  { kubeconfig, pids, ports }: Cluster,
  upgrade: () => Promise<void>,
): Promise<readonly string[]> {
  const balancer = new Balancer(ports);
  const balanced = { server: `https://127.0.0.1:${balancer.port}` };
  const workload = await HollowWorkload.start(await clientOf({ kubeconfig }, balanced));
  const watcher = await clientOf({ kubeconfig }, balanced);
  const watching = new Watching(() => watcher, "default");
  await watching.from;
  const delay = new RunDelay(() => [Deno.pid, ...pids()]);
  const credentials = await Deno.readTextFile(kubeconfig);
  const writers = Array.from(
    { length: WRITERS },
    (_, i) => new BalancedWriter(credentials, { port: balancer.port, prefix: `writer-${i}` }),
  );
  await pause(REST_MILLIS);
  await upgrade();
  const writes = (await Promise.all(writers.map((writer) => writer.stop()))).flat();
  delay.stop();
  const names = writes.map(({ name }) => name);
  await workload.check();
  await workload.stop();
  await checkWatched(watching, names);
  balancer.close();
  const bad = writes
    .map((write) => ({ ...write, waited: delay.waited(write) }))
    .filter(({ outcome, waited }) => outcome !== "created" || waited > LONGEST_MILLIS);
  assert.deepEqual(bad, []);
  assert(writes.length > 50, `${writes.length} writes`);
  return names;
}

/** Each object was reported once, though the watch had to resume at other servers. */
async function checkWatched(watching: Watching, names: readonly string[]): Promise<void> {
  const written = new Set(names);
  const told = () => watching.told.map(({ name }) => name).filter((name) => written.has(name));
  // The assertion below names the missing ones.
  await until(() => told().length >= names.length, 100).catch(() => {});
  await watching.stop();
  assert.deepEqual(told().sort(), [...names].sort());
  assert(watching.resumed > 0, "no server ended the watch");
}
