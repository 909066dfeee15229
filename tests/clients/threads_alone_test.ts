/**
 * Tests of `up` with threads, as on a machine with eight cores. A worker starts only if the main
 * thread gets half of a core.
 */
import assert from "node:assert/strict";
import { configMaps } from "../../agents/api/resources.ts";
import { freePort } from "../free_port.ts";
import { until } from "../until.ts";
import { BALSA, clientOf, HOLLOW, Kubectl, makeDataDir, startCluster } from "../system/cluster.ts";
import { systemTest } from "../system/tools.ts";
import { workerCount } from "../child_processes.ts";

systemTest(
  "`up` uses threads under load, and loses no write to kill -9",
  ["kubectl-1.36"],
  async () => {
    const dataDir = await makeDataDir();
    // A soak sets a fixed number of workers.
    const way = { ...BALSA, env: { BALSA_CORES: "8", BALSA_WORKERS: "" } };
    const options = { dataDir, port: freePort(), flags: HOLLOW, way };
    let cluster = await startCluster(options);
    const kubectl = new Kubectl("kubectl-1.36", cluster);
    const { pid } = cluster;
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
