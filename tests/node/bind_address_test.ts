/** Tests of `balsa up` as seen from another machine. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { parse } from "yaml";
import { makeDataDir, run, startCluster } from "../system/cluster.ts";
import { withNetworkPair } from "./network_pair.ts";
import { requireTool, systemTest } from "../system/tools.ts";

const QUIET = ["--cri", "none", "--hollow-nodes", "0"];

systemTest(
  "a cluster with --bind 0.0.0.0 is reachable from another machine, by address and by name",
  ["root", "ip", "kubectl-1.36"],
  () =>
    withNetworkPair(async (server, client) => {
      const dataDir = await makeDataDir();
      const start = (name: string) =>
        startCluster({
          dataDir,
          port: 6443,
          flags: [...QUIET, "--bind", "0.0.0.0", "--tls-san", name],
          inside: server.inside,
        });
      const [program, ...inside] = client.inside;
      const kubectl = async (...args: string[]) => {
        const config = ["--kubeconfig", join(dataDir, "kubeconfig")];
        const command = [...inside, requireTool("kubectl-1.36"), ...config, ...args];
        return await run(program, command, { env: { HOME: dataDir } });
      };
      try {
        const first = await start("first.example");
        const byAddress = await kubectl("get", "--raw", "/version");
        assert.match(byAddress.stdout, /"major": ?"1"/, byAddress.stderr);
        const { clusters } = parse(await Deno.readTextFile(first.kubeconfig));
        assert.equal(clusters[0].cluster.server, `https://${server.address}:6443`);
        const endpoints = await kubectl("get", "endpointslice", "kubernetes", "-o", "yaml");
        assert.deepEqual(parse(endpoints.stdout).endpoints[0].addresses, [server.address]);
        const named = async (name: string) =>
          (await kubectl("--tls-server-name", name, "get", "--raw", "/readyz")).stdout;
        assert.equal(await named("first.example"), "ok");
        assert.equal(await named("second.example"), "");
        assert.equal(await first.stop(), 0);
        // The next start has another name, and a certificate for it.
        const second = await start("second.example");
        assert.equal(await named("second.example"), "ok");
        assert.equal(await named("first.example"), "");
        assert.equal(await second.stop(), 0);
      } finally {
        await Deno.remove(dataDir, { recursive: true });
      }
    }),
);
