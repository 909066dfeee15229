/** Tests of real servers whose main thread is blocked, whose store's thread fails, or whose disk is slow. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { configMaps } from "../../../agents/api/resources.ts";
import { openRemoteStore } from "../../../store/client.ts";
import { denoDeps } from "../../../store/mod.ts";
import { isSoak } from "../../scale.ts";
import {
  BALSA,
  type BalsaProcess,
  clientOf,
  HOLLOW,
  type StartWay,
  withCluster,
} from "../../system/cluster.ts";
import { ServerGroup, type TestServer } from "../../system/servers/group.ts";
import { assertHolds, Writer } from "../../system/servers/writer.ts";
import { systemTest } from "../../system/tools.ts";

function withFault(fault: "block" | "fail" | "slow"): StartWay {
  const [deno, run, ...rest] = BALSA.command;
  const preload = `--preload=${import.meta.resolve("../../system/thread_faults.ts")}`;
  return { command: [deno, run, preload, ...rest], env: { THREAD_FAULT: fault } };
}

async function startFault(server: BalsaProcess): Promise<void> {
  Deno.kill(server.pid, "SIGUSR2");
  await server.shows(/fault: started/);
}

async function withGroup(way: StartWay, test: (group: ServerGroup) => Promise<void>) {
  const group = await ServerGroup.create();
  group.way = way;
  try {
    await test(group);
  } finally {
    await group.close();
  }
}

async function termOf({ dataDir }: TestServer): Promise<number> {
  const endpoints = [`unix://${join(dataDir, "store.sock")}`];
  const store = await openRemoteStore({ endpoints }, denoDeps({ logLevel: "error" }));
  assert("put" in store);
  const { raftTerm } = store.status();
  await store.close();
  return raftTerm;
}

systemTest(
  "while the leader's main thread is blocked for 5 s, there is no election, and writes continue",
  [],
  () =>
    withGroup(withFault("block"), async (group) => {
      const first = await group.start("one");
      const servers = [first, await group.join("two", first), await group.join("three", first)];
      const leader = await group.leader();
      const others = servers.filter(({ name }) => name !== leader.name);
      const writers = others.map((server) => new Writer(server));
      await Promise.all(writers.map((writer) => writer.more(3)));
      const term = await termOf(others[0]);
      await startFault(leader);
      await Promise.all(writers.map((writer) => writer.more(3)));
      assert.doesNotMatch(leader.printed(), /fault: ended/, "the writes waited for the leader");
      await leader.shows(/fault: ended/);
      const written = (await Promise.all(writers.map((writer) => writer.stop()))).flat();
      for (const server of servers) {
        assert.equal(await termOf(server), term, `an election, according to ${server.name}`);
        await assertHolds(server, written);
      }
    }),
);

systemTest(
  "a server whose store's thread fails ends with the reason, and loses no write",
  [],
  () =>
    withGroup(withFault("fail"), async (group) => {
      const server = await group.start("one");
      const writer = new Writer(server);
      await writer.more(5);
      await startFault(server);
      await server.shows(/^the thread of the store in \S+ failed: .*planted failure; .* again$/m);
      assert.equal(await server.exited, 1);
      const written = await writer.stop();
      await assertHolds(await group.start("one"), written);
    }),
);

/** Counts the syncs that block; only a soak has the idle machine that latencies need. */
async function checkSlowSyncs(server: BalsaProcess & { readonly kubeconfig: string }) {
  const writers = [1, 2].map(() => new Writer({ ...server, name: "slow" }));
  const client = await clientOf(server);
  await writers[0].more(1);
  const place = { namespace: "default", name: writers[0].acknowledged[0] };
  await startFault(server);
  await writers[0].more(3);
  const millis: number[] = [];
  for (
    const goal = writers[0].acknowledged.length + (isSoak ? 100 : 12);
    writers[0].acknowledged.length < goal;
  ) {
    const start = performance.now();
    await client.get(configMaps, place);
    millis.push(performance.now() - start);
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
  client.close();
  await Promise.all(writers.map((writer) => writer.stop()));
  const blocked = server.printed().match(/a sync blocks its thread/g) ?? [];
  assert(blocked.length <= 1, `${blocked.length} syncs blocked their thread`);
  const p99 = millis.sort((a, b) => a - b)[Math.floor(millis.length * 0.99)];
  console.log(`${millis.length} reads have a p99 of ${p99.toFixed(1)} ms`);
  if (isSoak) assert(p99 < 10, `reads have a p99 of ${p99} ms`);
}

systemTest("syncs of 100 ms don't delay the reads of `up`", [], () => {
  return withCluster(HOLLOW, checkSlowSyncs, withFault("slow"));
});

systemTest("syncs of 100 ms don't delay the reads of a server", [], () => {
  return withGroup(withFault("slow"), async (group) => checkSlowSyncs(await group.start("one")));
});
