/**
 * Tests of upgrading three servers of an earlier release one by one, as
 * agents/docs/clusters/upgrades.md describes it, while clients behind a load balancer write: no
 * write fails, and none waits longer than two seconds.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { freePort } from "../../free_port.ts";
import { BALSA, clientOf } from "../../system/cluster.ts";
import { startWayOf, storeProgramOf } from "../../system/releases.ts";
import { RunDelay } from "../run_delay.ts";
import { Group } from "../../system/store/group.ts";
import { Etcdctl, withDirectory } from "../../system/store/member_process.ts";
import { systemTest } from "../../system/tools.ts";
import { BalancedWriter } from "../../system/servers/balanced_writer.ts";
import { Balancer } from "../../system/servers/balancer.ts";
import { ServerGroup, type TestServer } from "../../system/servers/group.ts";
import { HollowWorkload } from "./hollow_workload.ts";
import { pause, Watching } from "./load.ts";
import { SeparateServer } from "./separate_server.ts";
import { assertHolds } from "../../system/servers/writer.ts";
import { until } from "../../until.ts";
import { isSoak } from "../../scale.ts";

const LONGEST_MILLIS = 2_000;
const WRITERS = 3;
/** The servers are left alone for this long before and after each upgrade. */
const REST_MILLIS = isSoak ? 1_000 : 400;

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
async function upgradeUnderWrites(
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

systemTest(
  "three servers of 0.2.0 are upgraded one by one, each while it is the leader",
  ["etcdctl-3.5"],
  () =>
    withDirectory(async (directory) => {
      const group = await ServerGroup.create();
      try {
        group.way = await startWayOf("0.2.0", directory);
        const one = await group.start("one");
        const servers = [one, await group.join("two", one), await group.join("three", one)];
        group.way = BALSA;
        const cluster = {
          ports: servers.map(({ port }) => port),
          kubeconfig: one.kubeconfig,
          pids: () => servers.map(({ pid }) => pid),
        };
        const names = await upgradeUnderWrites(cluster, async () => {
          for (const [i, server] of servers.entries()) {
            await letLead(group, server);
            await pause(REST_MILLIS);
            await group.stop(server);
            servers[i] = await group.start(server.name);
            await pause(REST_MILLIS);
          }
        });
        for (const server of servers) await assertHolds(server, names);
      } finally {
        await group.close();
      }
    }),
);

/** Makes a server's member the leader of the store. */
async function letLead(group: ServerGroup, next: TestServer): Promise<void> {
  const leader = await group.leader();
  if (leader.name === next.name) return;
  const file = (name: string) => join(leader.dataDir, "pki/etcd", name);
  const etcdctl = new Etcdctl("3.5", `https://127.0.0.1:${leader.etcdPort}`, [
    ...["--cacert", file("ca.crt"), "--cert", file("client.crt"), "--key", file("client.key")],
  ]);
  const members = await etcdctl.ok(["member", "list"]);
  const id = members.split("\n").find((line) => line.split(", ")[2] === next.name)?.split(",")[0];
  assert(id !== undefined, members);
  await etcdctl.ok(["move-leader", id]);
}

systemTest(
  "three servers of 0.1.0 are upgraded, the store's leader last",
  ["etcdctl-3.5"],
  () =>
    withDirectory(async (directory) => {
      const program = await storeProgramOf("0.1.0", directory);
      const group = await Group.start({ directory, program });
      const servers = group.members.map((_, index) =>
        new SeparateServer(group, { index, port: freePort(), directory })
      );
      try {
        const way = await startWayOf("0.1.0", directory);
        // The first one makes the keys.
        for (const server of servers) await server.start(way);
        const cluster = {
          ports: servers.map(({ port }) => port),
          kubeconfig: servers[0].kubeconfig,
          pids: () => servers.flatMap(({ pids }) => pids),
        };
        const names = await upgradeUnderWrites(cluster, async () => {
          const leader = servers[await group.leader()];
          for (const server of [...servers.filter((one) => one !== leader), leader]) {
            await server.upgrade();
            await pause(REST_MILLIS);
          }
        });
        for (const { kubeconfig, port } of servers) {
          await assertHolds({ kubeconfig, name: String(port) }, names);
        }
      } finally {
        await Promise.all(servers.map((server) => server.kill()));
        await group.stop();
      }
    }),
);
