/** Tests of `up` as on a machine with eight cores, where another thread syncs the log. */
import assert from "node:assert/strict";
import { configMaps } from "../../agents/api/resources.ts";
import { freePort } from "../free_port.ts";
import { until } from "../until.ts";
import { BALSA, clientOf, HOLLOW, Kubectl, makeDataDir, startCluster } from "../system/cluster.ts";
import { systemTest } from "../system/tools.ts";

systemTest(
  "`up` with eight cores loses no write to kill -9",
  ["kubectl-1.36"],
  async () => {
    const dataDir = await makeDataDir();
    const way = { ...BALSA, env: { BALSA_CORES: "8" } };
    const options = { dataDir, port: freePort(), flags: HOLLOW, way };
    let cluster = await startCluster(options);
    const kubectl = new Kubectl("kubectl-1.36", cluster);
    const { pid } = cluster;
    const clients = await Promise.all([1, 2, 3, 4].map(() => clientOf(cluster)));
    try {
      const acknowledged: string[] = [];
      let isOver = false;
      const writers = Promise.allSettled(Array.from({ length: 32 }, async (_, writer) => {
        for (let i = 0; !isOver; i++) {
          const metadata = { namespace: "default", name: `m-${writer}-${i}` };
          await clients[writer % clients.length].create(configMaps, { metadata });
          acknowledged.push(metadata.name);
        }
      }));
      await until(() => acknowledged.length > 1000, 500);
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
