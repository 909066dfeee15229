/**
 * Tests of the storage version with three servers of 0.4.0, as agents/docs/clusters/upgrades.md
 * describes it. Clients write all the time, and a server is killed at each step.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { hasMagic } from "../../../agents/api/schema/protobuf.ts";
import { readRegistry } from "../../../agents/apiserver/cache/read_registry.ts";
import { decodeKey } from "../../../agents/apiserver/registry.ts";
import { identifyCluster } from "../../../agents/operations/snapshots/identify_cluster.ts";
import { isSoak } from "../../scale.ts";
import { BALSA, balsa, type StartWay } from "../../system/cluster.ts";
import { ServerGroup, type TestServer } from "../../system/servers/group.ts";
import { assertHolds, Writer } from "../../system/servers/writer.ts";
import { connect, withDirectory } from "../../system/store/member_process.ts";
import { COMMITS, unpackCommit } from "../../system/releases.ts";
import { systemTest } from "../../system/tools.ts";
import { TIMEOUT, untilPasses } from "../../until.ts";
import { withStore } from "../../../agents/operations/snapshots/store_access.ts";
import { requiredStep } from "../../time_limit.ts";

/** Between two writes of a client. Each restart reads all that was written. */
const REST_MILLIS = isSoak ? 20 : 250;

class Cluster {
  readonly #writers: Writer[];

  constructor(readonly group: ServerGroup, readonly servers: TestServer[]) {
    this.#writers = servers.map((server) => new Writer(server, {}, REST_MILLIS));
  }

  /** Resolves when each server has acknowledged further writes. */
  async write(): Promise<void> {
    await Promise.all(this.#writers.map((writer) => writer.more(3)));
  }

  /** @returns the names of all acknowledged objects */
  async stopWriting(): Promise<readonly string[]> {
    return (await Promise.all(this.#writers.map((writer) => writer.stop()))).flat();
  }

  /** Kills a server, unless it has exited, and starts it with a release. */
  async restart(index: number, way: StartWay): Promise<void> {
    await this.servers[index].kill();
    this.group.way = way;
    this.servers[index] = await this.group.start(this.servers[index].name);
    await this.write();
  }

  command(...args: readonly string[]) {
    return balsa(...args, "--data-dir", this.servers[0].dataDir);
  }

  /** Repeats a command that an election has interrupted, as the guide says. */
  complete(...args: readonly string[]): Promise<void> {
    return untilPasses(async () => {
      const { code, stderr } = await this.command(...args);
      assert.equal(code, 0, stderr);
    });
  }

  /** The time limit only ends the wait for the third server, which can't respond. */
  assertStays(): Promise<void> {
    return untilPasses(async () => {
      const { code, stderr } = await this.command("storage-version", "2", "--timeout", "1s");
      assert.equal(code, 1);
      assert.match(stderr, /stays 1: .*server three/);
      assert.match((await this.command("storage-version")).stdout, /^version 1\b/);
    });
  }

  /** Kills the command and a server when the command prints a step, and restarts the server. */
  async interrupt(wanted: string, step: RegExp, index: number): Promise<void> {
    const [program, ...start] = BALSA.command;
    const args = [
      ...start,
      "storage-version",
      wanted,
      TIMEOUT,
      "--data-dir",
      this.servers[0].dataDir,
    ];
    const child = new Deno.Command(program, { args, stdin: "null", stdout: "piped" }).spawn();
    let printed = "";
    for await (const text of child.stdout.pipeThrough(new TextDecoderStream())) {
      if (step.test(printed += text)) break;
    }
    try {
      child.kill("SIGKILL");
    } catch {
      // It has completed the change.
    }
    await Promise.all([this.restart(index, BALSA), child.status]);
    assert.match(printed, step);
  }

  get #socket(): string {
    return `unix://${join(this.servers[0].dataDir, "store.sock")}`;
  }

  /** By which the cluster finds its snapshots. */
  id(): Promise<string> {
    return withDirectory((empty) =>
      withStore(this.servers[0].dataDir, (store) => identifyCluster(empty, store))
    );
  }

  async stored() {
    const store = await connect(this.#socket);
    const { kvs } = await readRegistry(store).finally(() => store.close());
    return kvs.map((kv) => ({ ...kv, key: decodeKey(kv.key) }));
  }

  async protobufKeys(): Promise<readonly string[]> {
    return (await this.stored()).filter(({ value }) => hasMagic(value)).map(({ key }) => key);
  }
}

/** An earlier release exits, and only Leases and the writers' objects change meanwhile. */
async function assertRejected(cluster: Cluster, earlier: StartWay): Promise<void> {
  const versions = async () =>
    (await cluster.stored()).filter(({ key }) => SET_AT_START.test(key))
      .map(({ key, modRevision }) => `${key} ${modRevision}`);
  const before = await versions();
  await assert.rejects(cluster.restart(2, earlier), /exited with 1:.*format version 2 is not 1/s);
  assert.deepEqual(await versions(), before);
  await cluster.restart(2, BALSA);
}

/** The kinds that a server creates or reconciles when it starts. */
const SET_AT_START =
  /^\/registry\/(namespaces|(cluster)?role(binding)?s|priority\w+|flowschemas|servicecidrs|apireg.*)\//;

systemTest(
  "three servers of 0.4.0 are upgraded, taken back, upgraded, confirmed and downgraded",
  [],
  (test) =>
    withDirectory(async (directory) => {
      const group = await ServerGroup.create();
      const earlier = group.way = await unpackCommit(COMMITS["0.4.0"], directory);
      const step = (name: string, work: () => Promise<void>) => requiredStep(test, name, work);
      let cluster: Cluster | undefined;
      try {
        const one = await group.start("one");
        const servers = [one, await group.join("two", one), await group.join("three", one)];
        await runSteps(cluster = new Cluster(group, servers), earlier, step);
        const written = await cluster.stopWriting();
        for (const server of servers) await assertHolds(server, written);
      } finally {
        await cluster?.stopWriting();
        await group.close();
      }
    }),
);

async function runSteps(
  cluster: Cluster,
  earlier: StartWay,
  step: (name: string, work: () => Promise<void>) => Promise<void>,
): Promise<void> {
  await step("the version stays 1 while a server runs 0.4.0, or is stopped", async () => {
    for (const index of [0, 1]) await cluster.restart(index, BALSA);
    await cluster.assertStays();
    await cluster.restart(2, BALSA);
    await cluster.group.stop(cluster.servers[2]);
    await cluster.assertStays();
    assert.deepEqual(await cluster.protobufKeys(), []);
  });
  await step("the upgrade is taken back, and repeated", async () => {
    for (const index of [2, 1, 0]) await cluster.restart(index, earlier);
    for (const index of [0, 1, 2]) await cluster.restart(index, BALSA);
    assert.deepEqual(await cluster.protobufKeys(), []);
  });
  await step("the version stays 1 while balsa upgrade --undo is possible", async () => {
    const state = join(cluster.servers[0].dataDir, "upgrade.json");
    await Deno.writeTextFile(state, JSON.stringify({ previous: { release: "0.4.0" } }));
    assert.match((await cluster.command("storage-version", "2")).stderr, /is not confirmed/);
    await Deno.remove(state);
  });
  await step("the confirmation raises the version, also after interruptions", async () => {
    const id = await cluster.id();
    await cluster.interrupt("2", /checking/, 1);
    // The interrupted command can have reached any step.
    await cluster.complete("storage-version", "1");
    await cluster.interrupt("2", /start to write/, 0);
    await cluster.complete("upgrade", "--confirm");
    await cluster.write();
    const keys = (await cluster.protobufKeys()).join("\n");
    for (const { name } of cluster.servers) assert.match(keys, RegExp(`/default/${name}-`));
    assert.match((await cluster.command("status")).stdout, /^storage +version 2$/m);
    assert.equal(await cluster.id(), id);
  });
  await step("0.4.0 exits on version 2", () => assertRejected(cluster, earlier));
  await step("the way back rewrites all objects, also after an interruption", async () => {
    await cluster.interrupt("1", /rewrite all objects/, 1);
    await cluster.complete("storage-version", "1");
    await cluster.write();
    assert.deepEqual(await cluster.protobufKeys(), []);
    await cluster.restart(2, earlier);
  });
}
