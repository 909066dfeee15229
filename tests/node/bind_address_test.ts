/** Tests of `balsa up` as seen from another machine. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { parse } from "yaml";
import { makeDataDir, run, startCluster } from "../system/cluster.ts";
import { withNetworkPair } from "./network_pair.ts";
import { requireTool, systemTest } from "../system/tools.ts";
import { mustRun } from "../../agents/machine/program.ts";
import { OFFLINE_DENO } from "../system/offline_deno.ts";

const IPV6 = "2001:db8::10";
const QUIET = ["--cri", "none", "--hollow-nodes", "0"];

systemTest(
  "a cluster with --bind-address 0.0.0.0 is reachable from another machine, by address and by name",
  ["root", "ip", "kubectl-1.36"],
  () =>
    withNetworkPair(async (server, client) => {
      const dataDir = await makeDataDir();
      const start = (name: string, ...flags: string[]) =>
        startCluster({
          dataDir,
          port: 6443,
          flags: [...QUIET, "--bind-address", "0.0.0.0", "--tls-san", name, ...flags],
          inside: server.inside,
        });
      const [program, ...inside] = client.inside;
      const kubectl = async (...args: string[]) => {
        const config = [
          "--kubeconfig",
          join(dataDir, "kubeconfig"),
          `--server=https://${server.address}:6443`,
        ];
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
        await mustRun([...server.inside, "ip", "address", "add", IPV6, "dev", "lo"]);
        const second = await start("second.example", "--advertise-address", IPV6);
        const local = [...server.inside, requireTool("kubectl-1.36"), "--cache-dir", dataDir];
        const overIpv6 = [`--kubeconfig=${second.kubeconfig}`, `--server=https://[${IPV6}]:6443`];
        const slice = await mustRun([
          ...local,
          ...overIpv6,
          "get",
          "endpointslice/kubernetes",
          "-oyaml",
        ]);
        assert.deepEqual(parse(slice).endpoints[0].addresses, [server.address]);
        assert.equal(await named("second.example"), "ok");
        assert.equal(await named("first.example"), "");
        assert.equal(await second.stop(), 0);
      } finally {
        await Deno.remove(dataDir, { recursive: true });
      }
    }),
);

systemTest(
  "a wildcard listener serves IPv4 with each setting of IPv6",
  ["root", "ip"],
  async () => {
    const program = `
    import { listenHost } from "${import.meta.resolve("../../store/base/wildcard.ts")}";
    const { port } = Deno.listen({ hostname: listenHost("0.0.0.0"), port: 0 }).addr;
    await Deno.connect({ hostname: "127.0.0.1", port });`;
    for (const setting of ["bindv6only", "conf/all/disable_ipv6"]) {
      const script = `ip link set lo up && echo 1 >/proc/sys/net/ipv6/${setting} && exec "$@"`;
      await mustRun(["unshare", "--net", "sh", "-c", script, "sh", ...OFFLINE_DENO, "-"], program);
    }
  },
);
