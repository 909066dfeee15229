/**
 * Tests of DNS, service proxy and NetworkPolicies of `balsa up` together, with a container runtime,
 * in a network namespace without a default route.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { makeDataDir, run, startCluster } from "../../system/cluster.ts";
import {
  RUNTIME_NEEDS,
  runtimeFlags,
  startRuntime,
  TEST_IMAGE,
} from "../../system/runtime/start.ts";
import { must } from "../../system/service_network.ts";
import { requireTool, systemTest } from "../../system/tools.ts";
import { TIMEOUT, untilPasses } from "../../until.ts";

const ADDRESS = "192.0.2.1";

function podOf(name: string, command: string): string {
  return `apiVersion: v1
kind: Pod
metadata: {name: ${name}, labels: {app: ${name}}}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - {name: c, image: "${TEST_IMAGE}", command: [sh, -c, "${command}"], ports: [{name: http, containerPort: 8080}]}
---
`;
}

const OBJECTS = `apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80, targetPort: http}]}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: web}
spec:
  podSelector: {matchLabels: {app: web}}
  ingress: [{from: [{podSelector: {matchLabels: {app: friend}}}], ports: [{port: http}]}]
---
${podOf("web", "echo hello > /tmp/index.html; exec httpd -f -p 8080 -h /tmp")}
${podOf("friend", "exec sleep 3600")}${podOf("stranger", "exec sleep 3600")}`;

systemTest(
  "a pod reaches a Service by its DNS name if a NetworkPolicy allows it",
  [
    "root",
    "ip",
    "nft",
    "conntrack",
    "kubectl-1.36",
    ...RUNTIME_NEEDS,
  ],
  async () => {
    const ip = requireTool("ip");
    const name = `balsa${Deno.pid}names`;
    const inside = ["nsenter", `--net=/var/run/netns/${name}`];
    await must([ip, "netns", "add", name]);
    await must(
      [ip, "-n", name, "-batch", "-"],
      [
        "link set lo up",
        "link add eth0 type bridge",
        `addr add ${ADDRESS}/24 dev eth0`,
        "link set eth0 up",
        // A connection to a service needs a route before the rules see it.
        "route add 10.96.0.0/16 dev eth0",
      ],
    );
    const dataDir = await makeDataDir();
    const runtime = await startRuntime(inside);
    const flags = runtimeFlags(runtime);
    const cluster = await startCluster({ dataDir, port: 6443, flags, inside });
    const kubectl = async (args: readonly string[], stdin = "") => {
      const command = [requireTool("kubectl-1.36"), "--kubeconfig", cluster.kubeconfig, ...args];
      const [program, ...rest] = [...inside, ...command];
      return await run(program, rest, { stdin, env: { HOME: join(dataDir, "home") } });
    };
    const execIn = (pod: string, ...command: string[]) =>
      kubectl(["exec", pod, "--", "busybox", ...command]);
    try {
      await cluster.shows(/DNS server for pods at 169\.254\.20\.53/);
      assert.equal((await kubectl(["apply", "-f", "-"], OBJECTS)).code, 0);
      const ready = await kubectl([
        "wait",
        "--for=condition=Ready",
        "pod",
        "--all",
        TIMEOUT,
      ]);
      assert.equal(ready.code, 0, ready.stderr + cluster.printed());
      // The endpoints and the rules follow a moment after the pods are ready.
      await untilPasses(async () => {
        // The response contains the server's address first, and then that of the name.
        const looked = await execIn("friend", "nslookup", "web.default.svc.cluster.local");
        const [, address] =
          /^Name:\s+web\.default\S+\s+Address(?: 1)?: (\S+)/m.exec(looked.stdout) ??
            assert.fail(looked.stdout + looked.stderr);
        const ask = `printf 'GET / HTTP/1.0\\r\\n\\r\\n' | nc -w 3 ${address} 80`;
        const friendly = await execIn("friend", "sh", "-c", ask);
        assert.match(friendly.stdout, /\nhello\n$/, friendly.stderr);
        assert.match((await execIn("stranger", "sh", "-c", ask)).stderr, /No route to host/);
      }, 300);
    } finally {
      await cluster.stop();
      await runtime.stop();
      await run(ip, ["netns", "del", name]);
      await Deno.remove(dataDir, { recursive: true }).catch(() => {});
    }
  },
);
