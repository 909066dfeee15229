/**
 * Tests of a node's protections against its pods (`tests/advisories/kubernetes_node.md`), with a real
 * runtime and pod network in network namespaces without a default route.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { freePort } from "../../free_port.ts";
import { until } from "../../until.ts";
import { run, startCluster } from "../../system/cluster.ts";
import { makeTestImages } from "../../system/runtime/image.ts";
import { RUNTIME_NEEDS, TEST_IMAGE } from "../../system/runtime/start.ts";
import { requireTool, systemTest } from "../../system/tools.ts";
import {
  ADDRESS,
  inside,
  type Kubectl,
  kubectlOn,
  runOn,
  upFlags,
  withMachines,
} from "../../system/two_machines.ts";

const NEEDS = [
  ...["root", "kubectl-1.36", ...RUNTIME_NEEDS] as const,
  ...["ip", "nft", "conntrack", "curl"] as const,
];
/** Users of images; the second is 0 in the kernel's 32 bits. */
const USERS = ["1000", `${2 ** 32}`];
const imageOf = (user: string) => `localhost/balsa-test/user:${user}`;
/** Identifies the processes of this run's pods. */
const MARK = crypto.randomUUID();

async function create(kubectl: Kubectl, name: string, container: object, spec = {}): Promise<void> {
  const containers = [{ name: "c", image: TEST_IMAGE, command: ["true"], ...container }];
  const metadata = { name, labels: { app: name } };
  const all = { terminationGracePeriodSeconds: 1, containers, ...spec };
  await kubectl(
    "apply -f -",
    JSON.stringify({ apiVersion: "v1", kind: "Pod", metadata, spec: all }),
  );
}

/** Waits for the first result of starting a pod's container. @returns its state, as JSON */
async function outcomeOf(kubectl: Kubectl, name: string): Promise<string> {
  let state = "";
  await until(async () => {
    state = await kubectl(`get pod ${name} -o jsonpath={.status.containerStatuses[0].state}`);
    return !/^$|ContainerCreating|PodInitializing/.test(state);
  }, 300);
  return state;
}

/** @returns the body; empty without a response */
async function curl(place: readonly string[], url: string): Promise<string> {
  // The kernel completes the handshake, also if the server's process has to wait for a core.
  const options = ["-s", "--noproxy", "*", "--connect-timeout", "2", "--max-time", "60"];
  const [program, ...args] = [...place, requireTool("curl"), ...options, url];
  return (await run(program, args)).stdout.trim();
}

systemTest("a node protects itself against its pods", NEEDS, async (test) => {
  await withMachines(async ({ dataDir, runtime, running }) => {
    const [{ layers }] = await makeTestImages(dataDir);
    await runtime.load(USERS.map((User) => ({ name: imageOf(User), layers, config: { User } })));
    const options = { dataDir, port: freePort(), flags: upFlags(runtime), inside: inside("node") };
    const cluster = await startCluster(options);
    running.push(cluster);
    const kubectl = kubectlOn("node", cluster.kubeconfig);
    await users(test, kubectl);
    await volumes(test, kubectl, dataDir);
    await network(test, kubectl, { dataDir, runtimeName: runtime.name });
  });
});

async function users(test: Deno.TestContext, kubectl: Kubectl): Promise<void> {
  await test.step("a container has its image's user, also after a restart", async () => {
    await create(
      kubectl,
      "user",
      {
        image: imageOf("1000"),
        command: [
          "sh",
          "-c",
          "id -u >> /v/ids; cat /v/ids; [ $(wc -l < /v/ids) = 1 ] || sleep 600",
        ],
        volumeMounts: [{ name: "v", mountPath: "/v" }],
      },
      { volumes: [{ name: "v", emptyDir: {} }] },
    );
    await outcomeOf(kubectl, "user");
    const log = () => kubectl("logs user").catch(() => "");
    await until(async () => /^\d+\n\d+\n$/.test(await log()), 300);
    assert.equal(await log(), "1000\n1000\n");
  });
  await test.step("runAsNonRoot rejects an image whose user ID overflows to 0", async () => {
    const securityContext = { runAsNonRoot: true };
    await create(kubectl, "overflow", { image: imageOf(USERS[1]), securityContext });
    assert.match(await outcomeOf(kubectl, "overflow"), /image has an invalid user id/);
  });
  await test.step("a container with an empty Localhost seccomp profile does not start", async () => {
    const seccompProfile = { type: "Localhost", localhostProfile: "" };
    await create(kubectl, "seccomp", { securityContext: { seccompProfile } });
    const state = await outcomeOf(kubectl, "seccomp");
    assert.match(state, /localhostProfile must be set if seccompProfile type is Localhost/);
  });
}

async function volumes(test: Deno.TestContext, kubectl: Kubectl, dataDir: string): Promise<void> {
  await test.step("a subPath that an init container made a link to the node's files is not mounted", async () => {
    const volumeMounts = [{ name: "v", mountPath: "/v" }];
    const command = ["busybox", "ln", "-s", dataDir, "/v/part"];
    await create(
      kubectl,
      "link",
      { volumeMounts: [{ ...volumeMounts[0], subPath: "part" }] },
      {
        initContainers: [{ name: "i", image: TEST_IMAGE, command, volumeMounts }],
        volumes: [{ name: "v", emptyDir: {} }],
      },
    );
    assert.match(await outcomeOf(kubectl, "link"), /subPath part leaves its volume/);
  });
  await test.step("a pod with a gitRepo volume does not start", async () => {
    await create(
      kubectl,
      "git",
      { volumeMounts: [{ name: "v", mountPath: "/v" }] },
      { volumes: [{ name: "v", gitRepo: { repository: join(dataDir, "repository") } }] },
    );
    const failures = "get events --field-selector involvedObject.name=git,reason=FailedMount";
    await until(
      async () => /volume kind gitRepo is not supported/.test(await kubectl(failures)),
      300,
    );
    const state = await kubectl("get pod git -o jsonpath={.status.containerStatuses[0].state}");
    assert.doesNotMatch(state, /running|terminated/);
  });
}

async function network(
  test: Deno.TestContext,
  kubectl: Kubectl,
  { dataDir, runtimeName }: { readonly dataDir: string; readonly runtimeName: string },
): Promise<void> {
  const serve = (name: string, ports: readonly object[]) => {
    const script = `echo ${name} > /tmp/index.html; exec httpd -f -r ${name}${MARK} -p 80 -h /tmp`;
    return create(kubectl, name, { command: ["sh", "-c", script], ports });
  };
  await serve("service", []);
  await kubectl("create service nodeport service --tcp 80:80 --node-port 30080");
  const url = `http://${ADDRESS}:30080`;
  await until(async () => await curl(inside("client"), url) === "service", 300);
  await serve("host", [30080, 8080].map((hostPort) => ({ containerPort: 80, hostPort })));
  // CRI-O has its own rules for host ports, which don't serve the loopback address.
  const hasPortmap = runtimeName !== "cri-o";
  const hostUrl = `http://${hasPortmap ? "127.0.0.1" : ADDRESS}:8080`;
  await until(async () => await curl(inside("node"), hostUrl) === "host", 300);
  await test.step("a hostPort does not take the connections of a NodePort", async () => {
    for (const place of ["client", "node"]) assert.equal(await curl(inside(place), url), "service");
  });
  await test.step("the pods' bridge accepts no router advertisements", async () => {
    const setting = await runOn("node", ["cat", "/proc/sys/net/ipv6/conf/balsa0/accept_ra"]);
    assert.equal(setting, "0\n");
  });
  await test.step("a pod can't reach the node's 127.0.0.1, although a hostPort enables route_localnet", async () => {
    await Deno.writeTextFile(join(dataDir, "private.txt"), "private");
    const httpd = [requireTool("busybox"), "httpd", "-f", "-p", "127.0.0.1:8099", "-h", dataDir];
    const [program, ...args] = [...inside("node"), ...httpd];
    await using _server = new Deno.Command(program, { args }).spawn();
    const local = "http://127.0.0.1:8099/private.txt";
    await until(async () => await curl(inside("node"), local) === "private", 100);
    const setting = "net/ipv4/conf/balsa0/route_localnet";
    if (!hasPortmap) await runOn("node", ["sysctl", "-qw", `${setting}=1`]);
    assert.equal(await runOn("node", ["cat", `/proc/sys/${setting}`]), "1\n");
    // The same packets as from a raw socket, which containers can open by default.
    const { stdout: pid } = await run("pgrep", ["-of", `^httpd -f -r service${MARK}`]);
    const inPod = ["--target", pid.trim(), "--net"];
    const script = "ip address flush dev lo && sysctl -qw net.ipv4.conf.eth0.route_localnet=1";
    const routed = await run("nsenter", [...inPod, "sh", "-c", script]);
    assert.equal(routed.code, 0, routed.stderr);
    assert.equal(await curl(["nsenter", ...inPod], local), "");
  });
}
