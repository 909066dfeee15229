/** Tests of `balsa up` in a memory cgroup of 1 GB, with loads that need more than that. */
import assert from "node:assert/strict";
import { configMaps, leases, pods } from "../../../agents/api/resources.ts";
import type { Client } from "../../../agents/client/client.ts";
import { until } from "../../until.ts";
import { clientOf, HOLLOW, Kubectl, run, SOURCES } from "../../system/cluster.ts";
import { type LimitedCluster, withLimitedCluster } from "../../system/memory_cgroup.ts";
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

const NEEDS = ["root", "kubectl-1.36", "curl"] as const;
/** Few Events, so that pods fill the memory, and their deletion frees it. */
const FLAGS = [...HOLLOW, "--hollow-nodes", "120", "--hollow-event-nodes", "10"];
const SLOW = { timeoutMillis: 180_000 };

/** Opens a watch of ConfigMaps that is never read. */
async function stalledWatch(cluster: LimitedCluster): Promise<Deno.TlsConn> {
  const read = (name: string) => Deno.readTextFile(`${cluster.dataDir}/pki/${name}`);
  const connection = await Deno.connectTls({
    ...{ hostname: "127.0.0.1", port: cluster.port, caCerts: [await read("ca.crt")] },
    ...{ cert: await read("admin.crt"), key: await read("admin.key") },
  });
  const request = "GET /api/v1/namespaces/default/configmaps?watch=1 HTTP/1.1\r\nHost: x\r\n\r\n";
  await connection.write(new TextEncoder().encode(request));
  return connection;
}

systemTest(
  "updates of a large object take bounded memory, also at the next start",
  NEEDS,
  () =>
    withLimitedCluster({ flags: HOLLOW }, async (first) => {
      const client = await clientOf(first, SLOW);
      await client.create(configMaps, configMapOf("large", 10));
      using _watch = await stalledWatch(first);
      let mostBytes = 0;
      for (let version = 1; version <= 1_000; version++) {
        await client.update(configMaps, configMapOf("large", 1_000_000, version));
        mostBytes = Math.max(mostBytes, first.cgroup.usedBytes());
        if (version === 100) assert.match(await statusOf(first), /watch of configmaps was ended/);
      }
      assert.ok(mostBytes < 800_000_000, `${mostBytes} bytes`);
      assert.doesNotMatch(first.printed(), /out of memory/);
      client.close();
      const kubectl = new Kubectl("kubectl-1.36", await first.restart());
      assert.match(await kubectl.ok("get configmap large -o jsonpath={.data.k}"), /^1000x/);
      await kubectl.ok("delete configmap large");
    }),
);

/**
 * Asserts that a full server accepts heartbeats and updates, but no growth.
 * @param refill uses the room that the server has gained by shedding its history
 */
async function assertFull(client: Client, refill: () => Promise<unknown>): Promise<void> {
  const lease = { namespace: "kube-node-lease", name: "" };
  lease.name = (await client.list(leases, lease)).items[0].metadata.name!;
  const renewal = { spec: { renewTime: new Date().toISOString().replace("Z", "000Z") } };
  await client.patch(leases, lease, { type: "application/merge-patch+json", body: renewal });
  await until(async () => {
    await refill();
    const code = await codeOf(client.update(configMaps, configMapOf("small", 100_000)));
    await client.update(configMaps, configMapOf("small", 10, 1));
    return code === 507;
  });
  assert.equal(await codeOf(client.create(configMaps, configMapOf("small", 10))), 409);
}

async function fillWithPods(cluster: LimitedCluster, noteBytes: number, cause: RegExp) {
  const client = await clientOf(cluster, SLOW);
  await client.create(configMaps, configMapOf("small", 10));
  let next = 0;
  const refill = () =>
    fill(() => client.create(pods, podOf(next++, noteBytes)), { most: 13_000, streams: 32 });
  const { count, message } = await refill();
  assert.ok(count > 1_000, `only ${count} pods fit`);
  assert.match(message, cause);
  await assertFull(client, refill);
  await assertReported(cluster, "memory", /the server is (low on|out of) memory/);
  return client;
}

/** Deletes three quarters of the pods; the others then run, and objects can be created. */
async function assertRecovery(
  cluster: LimitedCluster,
  client: Client & { close(): void },
): Promise<void> {
  await client.deleteCollection(pods, { ...DEFAULT, list: { labelSelector: "quarter!=0" } });
  const isEmpty = (selectors: object) => async () =>
    (await client.list(pods, { ...DEFAULT, ...selectors, limit: 1 })).items.length === 0;
  await until(isEmpty({ labelSelector: "quarter!=0" }), 500);
  await untilWritable(client);
  await until(isEmpty({ fieldSelector: "status.phase!=Running" }), 500);
  await until(async () => !/memory/.test(await statusOf(cluster)), 1_000);
  client.close();
}

/** Starts another process in the server's cgroup, which holds this much memory. */
function occupy({ cgroup }: LimitedCluster, bytes: number): Deno.ChildProcess {
  const code = `const held = new Uint8Array(${bytes}).fill(1); setInterval(() => held[0]++, 1000);`;
  const [program, ...args] = [...cgroup.inside, Deno.execPath(), "eval", "--no-config", code];
  return new Deno.Command(program, { args, stdin: "null" }).spawn();
}

systemTest(
  "pods that fill the cgroup are rejected until some are deleted",
  NEEDS,
  () =>
    withLimitedCluster({ flags: FLAGS }, async (first) => {
      // Alone, the server would reach its quota first, which is a third of the limit.
      await using _other = occupy(first, 350_000_000);
      const cause = /out of memory: it uses \d+ MiB of the 954 MiB of its cgroup's limit/;
      const client = await fillWithPods(first, 30_000, cause);
      const { items } = await client.list(pods, DEFAULT);
      const cluster = await first.restart();
      client.close();
      const again = await clientOf(cluster, SLOW);
      assert.equal((await again.list(pods, DEFAULT)).items.length, items.length);
      await assertRecovery(cluster, again);
    }),
);

systemTest("pods that fill V8's heap are rejected until some are deleted", NEEDS, () => {
  const way = { ...SOURCES, env: { DENO_V8_FLAGS: "--max-old-space-size=160" } };
  return withLimitedCluster({ flags: FLAGS, way }, async (cluster) => {
    const cause = /of the 160 MiB of V8's heap.*DENO_V8_FLAGS=--max-old-space-size/;
    await assertRecovery(cluster, await fillWithPods(cluster, 900, cause));
  });
});

/** @returns the status of the response */
async function listAsProtobuf({ dataDir, port }: LimitedCluster): Promise<string> {
  const { code, stdout } = await run("curl", [
    ...["-sk", "--cert", `${dataDir}/pki/admin.crt`, "--key", `${dataDir}/pki/admin.key`],
    ...["-H", "Accept: application/vnd.kubernetes.protobuf", "-w", "%{http_code}"],
    ...["-o", "/dev/null", `https://127.0.0.1:${port}/api/v1/namespaces/default/configmaps`],
  ]);
  // On a busy machine, a list can take longer than the minute that the server allows.
  return code === 0 || stdout === "200" ? stdout : `curl exited with ${code}`;
}

systemTest(
  "large objects that fill the cgroup can be listed and deleted at once",
  NEEDS,
  () =>
    withLimitedCluster({ flags: HOLLOW }, async (first) => {
      let client = await clientOf(first, SLOW);
      const create = (i: number) => client.create(configMaps, configMapOf(`c${i}`, 1_000_000));
      await fill(create, { most: 600, streams: 4 });
      const { length } = (await client.list(configMaps, DEFAULT)).items;
      assert.ok(length > 100, `only ${length} objects fit`);
      // The initial events of these watches hold the versions that the updates replace.
      const watches = await Promise.all(Array.from({ length: 30 }, () => stalledWatch(first)));
      await Promise.all([0, 1, 2, 3].map(async (lane) => {
        for (let i = lane; i < 100; i += 4) {
          const code = await codeOf(client.update(configMaps, configMapOf(`c${i}`, 1_000_000, 1)));
          assert.ok([200, 429, 507].includes(code), `${code}`);
        }
      }));
      for (const watch of watches) watch.close();
      client.close();
      const cluster = await first.restart();
      client = await clientOf(cluster, SLOW);
      const names = await new Kubectl("kubectl-1.36", cluster).ok("get configmaps -o name");
      assert.equal(names.trim().split("\n").length, length);
      const lists = await Promise.all(Array.from({ length: 12 }, () => listAsProtobuf(cluster)));
      assert.deepEqual(new Set(lists).difference(new Set(["429"])), new Set(["200"]));
      await client.deleteCollection(configMaps, DEFAULT);
      await untilWritable(client);
      client.close();
    }),
);
