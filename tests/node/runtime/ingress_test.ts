/**
 * Tests of an Ingress from kubectl to the response of a pod: ports 80 and 443 of `balsa up`, and a
 * separate `balsa ingress`, with a runtime in a network namespace without a default route.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { makeDataDir, run, startBalsa, startCluster } from "../../system/cluster.ts";
import {
  RUNTIME_NEEDS,
  runtimeFlags,
  startRuntime,
  TEST_IMAGE,
} from "../../system/runtime/start.ts";
import { must } from "../../system/service_network.ts";
import { checkStop, requireTool, systemTest } from "../../system/tools.ts";

const ADDRESS = "192.0.2.1";

const OBJECTS = `apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80, targetPort: http}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: web, annotations: {nginx.ingress.kubernetes.io/ssl-redirect: "false"}}
spec:
  tls: [{hosts: [shop.example], secretName: none}]
  rules:
  - host: shop.example
    http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}
  - host: alias.example
    http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: alias, port: {number: 8080}}}}]}
---
apiVersion: v1
kind: Service
metadata: {name: alias}
spec: {type: ExternalName, externalName: pods.default.svc.k8s.test, ports: [{port: 8080}]}
---
apiVersion: v1
kind: Service
metadata: {name: pods}
spec: {clusterIP: None, selector: {app: web}, ports: [{port: 8080}]}
---
apiVersion: v1
kind: Pod
metadata: {name: web, labels: {app: web}}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: c
    image: "${TEST_IMAGE}"
    command: [sh, -c, "echo hello > /tmp/index.html; exec httpd -f -p 8080 -h /tmp"]
    ports: [{name: http, containerPort: 8080}]
    readinessProbe: {tcpSocket: {port: http}, periodSeconds: 1}
`;

systemTest(
  "requests for an Ingress reach a pod",
  ["nft", "curl", "kubectl-1.36", ...RUNTIME_NEEDS],
  async () => {
    const ip = requireTool("ip");
    const name = `balsa${Deno.pid}ingress`;
    const inside = ["nsenter", `--net=/var/run/netns/${name}`];
    await must([ip, "netns", "add", name]);
    await must(
      [ip, "-n", name, "-batch", "-"],
      [
        "link set lo up",
        "link add eth0 type bridge",
        `addr add ${ADDRESS}/24 dev eth0`,
        "link set eth0 up",
      ],
    );
    const dataDir = await makeDataDir();
    const runtime = await startRuntime(inside);
    const flags = runtimeFlags(runtime);
    const cluster = await startCluster({ dataDir, port: 6443, flags, inside });
    const at = async (command: readonly string[], stdin = "") => {
      const [program, ...rest] = [...inside, ...command];
      return await run(program, rest, { stdin, env: { HOME: join(dataDir, "home") } });
    };
    const kubectl = [requireTool("kubectl-1.36"), "--kubeconfig", cluster.kubeconfig];
    const ask = async (scheme: string, port: number, host = "shop.example") => {
      const resolve = ["--resolve", `${host}:${port}:${ADDRESS}`];
      const timeouts = ["--retry", "120", "--retry-delay", "1", "--retry-all-errors", "--fail"];
      const options = ["-sk", "--max-time", "60", ...timeouts, ...resolve];
      const url = `${scheme}://${host}:${port}/`;
      return (await at([requireTool("curl"), ...options, url])).stdout;
    };
    try {
      await cluster.shows(/ingresses are served on ports 80 and 443/);
      const applied = await at([...kubectl, "apply", "-f", "-"], OBJECTS);
      assert.equal(applied.code, 0, applied.stderr);
      assert.equal(await ask("http", 80), "hello\n");
      assert.equal(await ask("https", 443), "hello\n");
      const shown = await at([...kubectl, "get", "ingress", "web"]);
      assert.match(shown.stdout, /web +balsa +shop.example,alias.example +192.0.2.1 +80, 443/);
      const events = await at([...kubectl, "events", "--for", "ingress/web"]);
      assert.match(events.stdout, /NoCertificate .*Secret none does not exist/);
      const ports = ["--http-port", "8080", "--https-port", "8443"];
      const own = ["ingress", "--kubeconfig", cluster.kubeconfig, ...ports];
      const ingress = await startBalsa([...own, "--cluster-domain", "k8s.test"], inside);
      assert.equal(await ask("https", 8443), "hello\n");
      assert.match(events.stdout, /Refused .*Service default\/alias is an ExternalName/);
      await at([
        ...kubectl,
        "label",
        "namespace",
        "default",
        "balsa.dev/allow-external-names=true",
      ]);
      assert.equal(await ask("http", 8080, "alias.example"), "hello\n");
      assert.equal(await ingress.stop(), 0);
    } finally {
      await checkStop(cluster);
      await runtime.stop();
      await must([ip, "netns", "delete", name]);
      await Deno.remove(dataDir, { recursive: true });
    }
  },
);
