/** Tests of the built-in store at its quota, with one server and with three. */
import assert from "node:assert/strict";
import { configMaps, namespaces, pods } from "../../../agents/api/resources.ts";
import type { Store } from "../../../store/mod.ts";
import { freePort } from "../../free_port.ts";
import { until } from "../../until.ts";
import { BALSA, balsa, clientOf, HOLLOW } from "../../system/cluster.ts";
import { createMemoryCgroup, occupy, withLimitedCluster } from "../../system/memory_cgroup.ts";
import { ServerGroup } from "../../system/servers/group.ts";
import { connect } from "../../system/store/member_process.ts";
import { systemTest } from "../../system/tools.ts";
import {
  assertReported,
  codeOf,
  configMapOf,
  DEFAULT,
  fill,
  podOf,
  statusOf,
  untilWritable,
} from "./loads.ts";

const NEEDS = ["root", "kubectl-1.36"] as const;
const MEGABYTE = new Uint8Array(1_000_000);
const encode = (text: string) => new TextEncoder().encode(text);
const OWN_KEYS = { kind: "deleteRange", key: encode("own/"), rangeEnd: encode("own0") } as const;

/** Writes keys outside of the API until the store raises NOSPACE. */
async function raiseAlarm(store: Store): Promise<void> {
  for (let i = 0; i < 500; i++) {
    const { kind } = await store.put({ kind: "put", key: encode(`own/${i}`), value: MEGABYTE });
    if (kind === "noSpace") return;
  }
  assert.fail("the store has accepted 500 MB");
}

systemTest(
  "a store at its quota serves reads and deletes, starts, and recovers",
  NEEDS,
  () =>
    withLimitedCluster({ flags: HOLLOW, limitBytes: 500_000_000 }, async (first) => {
      let client = await clientOf(first);
      await client.create(configMaps, configMapOf("small", 10));
      await client.create(pods, podOf(0, 10));
      let store = await connect(`unix://${first.dataDir}/store.sock`);
      // History of more than the quota, which is a third of the memory.
      for (let i = 0; i < 200; i++) {
        const { kind } = await store.put({ kind: "put", key: encode("own/0"), value: MEGABYTE });
        assert.notEqual(kind, "noSpace");
      }
      await raiseAlarm(store);
      await first.shows(/NOSPACE/);
      await assertReported(first, "store-quota", /NOSPACE alarm: it holds .* quota of 158 MiB/);
      assert.equal(await codeOf(client.create(configMaps, configMapOf("new", 10))), 507);
      await client.get(pods, { ...DEFAULT, name: "p0" });
      await client.delete(configMaps, { ...DEFAULT, name: "small" });
      client.close();
      await store.close();

      const cluster = await first.restart();
      client = await clientOf(cluster);
      assert.match(await statusOf(cluster), /the store is full/);
      assert.equal(await codeOf(client.create(configMaps, configMapOf("new", 10))), 507);
      await client.delete(pods, { ...DEFAULT, name: "p0" });
      await until(
        async () => await codeOf(client.get(pods, { ...DEFAULT, name: "p0" })) === 404,
        50,
      );
      store = await connect(`unix://${cluster.dataDir}/store.sock`);
      await raiseAlarm(store);
      await store.deleteRange(OWN_KEYS);
      await untilWritable(client);
      assert.doesNotMatch(await statusOf(cluster), /the store/);
      client.close();
      await store.close();
    }),
);

systemTest(
  "three servers recover from their quota, and share a lack of memory",
  NEEDS,
  async (t) => {
    await using cgroup = createMemoryCgroup(400_000_000);
    const group = await ServerGroup.create("--quota-backend-bytes", "24000000");
    try {
      const one = await group.start("one");
      const [two, three] = [await group.join("two", one), await group.join("three", one)];
      const client = await clientOf(two);
      const createIn = (namespace: string) => (i: number) => {
        const object = configMapOf(`c${i}`, 500_000);
        return client.create(configMaps, { ...object, metadata: { name: `c${i}`, namespace } });
      };
      await t.step("objects fill the quota; their namespace can be deleted", async () => {
        await client.create(namespaces, { metadata: { name: "full" } });
        const { message } = await fill(createIn("full"), { most: 200, streams: 1 });
        assert.match(message, /the store is full.*--quota-backend-bytes/);
        await assertReported(three, "store-quota", /the store is full/);
        await client.delete(namespaces, { name: "full" });
        await until(
          async () => await codeOf(client.get(namespaces, { name: "full" })) === 404,
          200,
        );
        await untilWritable(client);
      });
      await t.step("all alarms are disarmed, also that of a server that is down", async () => {
        const store = await connect(`unix://${one.dataDir}/store.sock`);
        await raiseAlarm(store);
        await three.shows(/NOSPACE/);
        await group.stop(three);
        await until(async () => (await store.deleteRange(OWN_KEYS)).kind === "deleteRange", 100);
        await untilWritable(client);
        await store.close();
      });
      await t.step("all servers reject creates while one is out of memory", async () => {
        await using _other = occupy(cgroup, 100_000_000);
        const unlimited = ["--quota-backend-bytes", "-1"];
        group.way = { command: [...cgroup.inside, ...BALSA.command] };
        await group.start("three", ...unlimited);
        group.way = BALSA;
        for (const server of [one, two]) {
          await group.stop(server);
          await group.start(server.name, ...unlimited);
        }
        await untilWritable(client);
        let next = 0;
        // The server can gain room by shedding its history.
        await until(async () => {
          const create = () => createIn("default")(next++);
          const { message } = await fill(create, { most: 600, streams: 1 });
          assert.match(message, new RegExp(`server 127.0.0.1:${three.port} is out of memory`));
          return new RegExp(`:${three.port}\\b.* is out of memory`).test(await statusOf(one));
        });
        await client.deleteCollection(configMaps, DEFAULT);
        await untilWritable(client);
        assert.equal(cgroup.oomKills(), 0);
      });
      client.close();
    } finally {
      await group.close();
    }
  },
);

systemTest("a quota for an external datastore is rejected", [], async () => {
  const dataDir = await Deno.makeTempDir();
  const { code, stderr } = await balsa(
    ...["up", "--data-dir", dataDir, "--port", "0", ...HOLLOW, "--quota-backend-bytes", "1000"],
    ...["--datastore-endpoint", `http://127.0.0.1:${freePort()}`],
  );
  await Deno.remove(dataDir, { recursive: true });
  assert.equal(code, 1);
  assert.match(stderr, /--quota-backend-bytes limits the built-in store/);
});
