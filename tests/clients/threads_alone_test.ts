/** Tests of servers that divide their work among threads, as on a machine with eight cores. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { configMaps } from "../../agents/api/resources.ts";
import { freePort } from "../free_port.ts";
import { until } from "../until.ts";
import {
  balsaBy,
  clientOf,
  HOLLOW,
  Kubectl,
  makeDataDir,
  run,
  startCluster,
  type StartWay,
} from "../system/cluster.ts";
import { connect, MemberProcess, withDirectory } from "../system/store/member_process.ts";
import { checkStop, requireTool, systemTest } from "../system/tools.ts";
import { childOf, readThreadFiles } from "../child_processes.ts";

const withCores = (cores: string, task = "balsa"): StartWay => ({
  command: [Deno.execPath(), "task", "--quiet", task],
  env: { BALSA_CORES: cores },
});

/** The number of Deno's workers in a process. */
function workerCount(pid: number): number {
  return readThreadFiles(pid, "comm").filter((name) => name.startsWith("worker")).length;
}

// A worker starts only if the main thread gets half of a core.
systemTest(
  "[alone] `up` uses threads under load, and loses no write to kill -9",
  ["kubectl-1.36"],
  async () => {
    const dataDir = await makeDataDir();
    const options = { dataDir, port: freePort(), flags: HOLLOW, way: withCores("8") };
    let cluster = await startCluster(options);
    const kubectl = new Kubectl("kubectl-1.36", cluster);
    const pid = await childOf(cluster.pid);
    const clients = await Promise.all([1, 2, 3, 4].map(() => clientOf(cluster)));
    try {
      assert.equal(workerCount(pid), 0, "an idle server has no threads");
      const acknowledged: string[] = [];
      let isOver = false;
      const writers = Promise.allSettled(Array.from({ length: 32 }, async (_, writer) => {
        for (let i = 0; !isOver; i++) {
          const metadata = { namespace: "default", name: `m-${writer}-${i}` };
          await clients[writer % clients.length].create(configMaps, { metadata });
          acknowledged.push(metadata.name);
        }
      }));
      const completed = /^balsa_apiserver_thread_writes_total\{result="completed"\} \d{4}/m;
      await until(async () => completed.test(await kubectl.ok("get --raw /metrics")), 500);
      assert(workerCount(pid) >= 3, "two socket threads, and a worker");
      assert.match(await kubectl.ok("auth whoami"), /kubernetes-admin/);
      Deno.kill(pid, "SIGKILL");
      isOver = true;
      await cluster.exited;
      for (const client of clients) client.close();
      await writers;
      cluster = await startCluster(options);
      const stored = new Set((await kubectl.ok("get configmaps -o name")).split("\n"));
      assert.deepEqual(acknowledged.filter((name) => !stored.has(`configmap/${name}`)), []);
    } finally {
      for (const client of clients) client.close();
      await cluster.stop().catch(() => {});
      await Deno.remove(dataDir, { recursive: true });
    }
  },
);

systemTest(
  "a store member serves etcdctl on a socket thread",
  ["etcdctl-3.5"],
  () =>
    withDirectory(async (directory) => {
      const member = await new MemberProcess({
        kind: "balsa",
        dataDir: join(directory, "data"),
        clientPort: freePort(),
        peerPort: freePort(),
        inside: ["env", "BALSA_CORES=4"],
      }).healthy();
      const first = await connect(member.url);
      try {
        const etcdctl = (args: string[], stdin?: string) =>
          run(requireTool("etcdctl-3.5"), ["--endpoints", member.url, ...args], { stdin });
        const value = "v".repeat(1_000_000);
        assert.equal((await etcdctl(["put", "k"], value)).stdout, "OK\n");
        assert.equal((await etcdctl(["get", "k", "--print-value-only"])).stdout, `${value}\n`);
        assert.equal(workerCount(member.pid), 1);
      } finally {
        await first.close();
        await checkStop(member);
      }
    }),
);

systemTest("an invalid BALSA_CORES stops the start with an explanation", [], async () => {
  const dataDir = await makeDataDir();
  const up = ["up", "--data-dir", dataDir, "--port", "0", ...HOLLOW];
  const results = [
    await balsaBy(withCores("many"), [], up),
    await balsaBy(withCores("many", "store"), [], ["--data-dir", dataDir]),
  ];
  await Deno.remove(dataDir, { recursive: true });
  for (const { code, stderr } of results) {
    assert.equal(code, 1);
    assert.match(stderr, /BALSA_CORES is "many": set it to a whole number/);
    assert.doesNotMatch(stderr, /\n\s+at /);
  }
});
