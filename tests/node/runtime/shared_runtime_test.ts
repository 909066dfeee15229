/**
 * Tests of two clusters on one runtime: neither changes the other's pods, and `auto` does not
 * use it.
 */
import assert from "node:assert/strict";
import { freePort } from "../../free_port.ts";
import { Kubectl, makeDataDir, startCluster } from "../../system/cluster.ts";
import { RUNTIME_NEEDS, startRuntime, TEST_IMAGE } from "../../system/runtime/start.ts";
import { systemTest } from "../../system/tools.ts";
import { until } from "../../until.ts";
import { atUsualSocket } from "./usual_socket.ts";

const POD = JSON.stringify({
  apiVersion: "v1",
  kind: "Pod",
  metadata: { name: "kept" },
  spec: {
    terminationGracePeriodSeconds: 1,
    containers: [{ name: "main", image: TEST_IMAGE, command: ["sleep", "3600"] }],
  },
});

systemTest(
  "balsa up does not change pods of another kubelet, and uses its runtime only if --cri is set",
  ["root", "kubectl-1.36", ...RUNTIME_NEEDS],
  async () => {
    const runtime = await startRuntime([], { hasNetwork: true });
    const directories: string[] = [];
    const start = async (cri: readonly string[], inside?: readonly string[]) => {
      const dataDir = await makeDataDir();
      directories.push(dataDir);
      const flags = [...cri, "--cni-conf-dir", runtime.networkDirectory];
      const cluster = await startCluster({ dataDir, port: freePort(), flags, inside });
      return { ...cluster, kubectl: new Kubectl("kubectl-1.36", cluster) };
    };
    const socket = `unix://${runtime.socketPath}`;
    const usual = atUsualSocket(runtime);
    const list = async () => (await runtime.list()).toSorted().join();
    try {
      const first = await start(["--cri", socket]);
      await first.kubectl.ok("apply -f -", POD);
      await first.kubectl.ok("wait --for=condition=Ready pod/kept --timeout=60s");
      const kept = await list();

      const careful = await start([], usual);
      await careful.shows(new RegExp(`${runtime.name} runs pods of another kubelet`));
      assert.match(await careful.kubectl.ok("get nodes"), /hollow-0/);
      assert.equal(await careful.stop(), 0);

      const second = await start(["--cri", socket]);
      await second.kubectl.ok("apply -f -", POD);
      await second.kubectl.ok("wait --for=condition=Ready pod/kept --timeout=60s");
      // Its orphans are removed with the next list of the runtime's containers; the first cluster's
      // pod is not one of them.
      await second.kubectl.ok("delete pod kept --force --grace-period=0");
      await until(async () => await list() === kept, 200);
      assert.equal(await second.stop(), 0);

      await first.kubectl.ok("delete pod kept --wait");
      await until(async () => await list() === "", 200);
      assert.equal(await first.stop(), 0);
      const alone = await start([], usual);
      assert.match(await alone.kubectl.ok("get nodes -o wide"), new RegExp(`${runtime.name}://`));
      assert.equal(await alone.stop(), 0);
    } finally {
      await runtime.stop();
      for (const directory of directories) await Deno.remove(directory, { recursive: true });
    }
  },
);
