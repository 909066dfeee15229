/**
 * Tests of pod fields on a real container runtime: their effect in the container, and rejected
 * ones.
 */
import assert from "node:assert/strict";
import { Kubectl, withCluster } from "../../../system/cluster.ts";
import { connectCri } from "../../../../agents/kubelet/cri/cri_client.ts";
import { offers } from "../../../../agents/kubelet/runtime_port.ts";
import { ImageCollector } from "../../../../agents/kubelet/images/collect.ts";
import { eventually } from "../../../system/eventually.ts";
import {
  RUNTIME_NEEDS,
  runtimeFlags,
  startRuntime,
  TEST_IMAGE,
  type TestRuntime,
} from "../../../system/runtime/start.ts";
import { selectedRuntime } from "../../../system/runtime/selection.ts";
import { systemTest } from "../../../system/tools.ts";
import { until } from "../../../until.ts";

const shows = (name: string, spec: string, command: string) => `apiVersion: v1
kind: Pod
metadata: {name: ${name}}
spec:
  restartPolicy: Never
${spec.replaceAll(/^/gm, "  ")}
  containers:
  - name: c
    image: ${TEST_IMAGE}
    command: [sh, -c, ${JSON.stringify(command)}]
`;

const SECURITY = [
  shows(
    "applied",
    `securityContext:
  runAsUser: 1000
  runAsGroup: 2000
  supplementalGroups: [3000]
  seccompProfile: {type: RuntimeDefault}
  sysctls: [{name: net.ipv4.ip_unprivileged_port_start, value: "80"}]`,
    "id -u; id -G; cat /proc/sys/net/ipv4/ip_unprivileged_port_start; grep Seccomp: /proc/self/status",
  ),
  shows("group-alone", "securityContext: {runAsGroup: 2000}", "id -u; id -g"),
  shows("non-root", "securityContext: {runAsNonRoot: true}", "id -u"),
  shows("sysctl", `securityContext: {sysctls: [{name: kernel.msgmax, value: "1"}]}`, "true"),
].join("---\n");

/**
 * A pod in a user namespace, which prints its users and the owners of the files that it reads and
 * writes.
 */
const withOwnUsers = (name: string, securityContext: string) =>
  shows(
    name,
    `hostUsers: false
securityContext: ${securityContext}
volumes:
- {name: disk, emptyDir: {}}
- {name: memory, emptyDir: {medium: Memory}}
- {name: key, secret: {secretName: key, defaultMode: 0400}}`,
    "cat /proc/self/uid_map; id -u; " +
      "echo $(cat /key/key) $(head -c 3 /var/run/secrets/kubernetes.io/serviceaccount/token); " +
      "for at in disk memory; do echo > /$at/a; set -- $(ls -ln /$at/a); echo $3 $4; done",
  ).trimEnd() + `
    volumeMounts:
    - {name: disk, mountPath: /disk}
    - {name: memory, mountPath: /memory}
    - {name: key, mountPath: /key}
---
`;

const OWN_USERS = withOwnUsers("own-root", "{}") +
  withOwnUsers("own-user", "{runAsUser: 1000, fsGroup: 3000}") +
  "{apiVersion: v1, kind: Secret, metadata: {name: key}, stringData: {key: opened}}";

const RESOURCES = shows(
  "resources",
  `securityContext: {runAsUser: 1000, fsGroup: 2000}
dnsPolicy: Default
dnsConfig: {nameservers: [192.0.2.53], options: [{name: ndots, value: "3"}]}
volumes:
- {name: memory, emptyDir: {medium: Memory, sizeLimit: 64Ki}}
- {name: disk, emptyDir: {}}
initContainers:
- name: i
  image: ${TEST_IMAGE}
  command: [sh, -c, "echo \\"FOUND='in a file'\\" > /disk/env"]
  volumeMounts: [{name: disk, mountPath: /disk}]`,
  "grep -c 192.0.2.53 /etc/resolv.conf; grep -o ndots:3 /etc/resolv.conf; " +
    "head -c 100000 /dev/zero > /memory/a 2> /dev/null || echo full; wc -c < /memory/a; " +
    "echo written > /part/a && cat /part/a; ls -ldn /part | head -c 10; echo; echo $CPUS $FOUND",
).trimEnd() + `
    env:
    - {name: CPUS, valueFrom: {resourceFieldRef: {resource: limits.cpu}}}
    - {name: FOUND, valueFrom: {fileKeyRef: {volumeName: disk, path: env, key: FOUND}}}
    volumeMounts:
    - {name: memory, mountPath: /memory}
    - {name: disk, mountPath: /part, subPath: made/here}
`;

systemTest(
  "pod fields over CRI: applied, or rejected by name",
  ["kubectl-1.36", ...RUNTIME_NEEDS],
  async (test) => {
    const runtime = await startRuntime();
    try {
      await withCluster(runtimeFlags(runtime), async (cluster) => {
        const kubectl = new Kubectl("kubectl-1.36", cluster);
        await test.step("security context", () => security(kubectl));
        await test.step("user namespaces", () => ownUsers(kubectl, runtime));
        await test.step("resources, hostnames and volumes", () => resources(kubectl));
      });
      await test.step("images: only unused ones are deleted", () => collect(runtime));
    } finally {
      await runtime.stop();
    }
  },
);

/** @returns the output of a pod's container */
async function printed(kubectl: Kubectl, name: string): Promise<string> {
  const path = "{.status.phase}: {.status.message}";
  const ended = (text: string) => /^(Succeeded|Failed)/.test(text);
  const phase = await kubectl.until(`get pod ${name} -o 'jsonpath=${path}'`, ended);
  assert.match(phase, /^Succeeded/);
  return await kubectl.ok(`logs ${name}`);
}

async function security(kubectl: Kubectl): Promise<void> {
  await kubectl.ok("apply -f -", SECURITY);
  assert.equal(await printed(kubectl, "applied"), "1000\n2000 3000\n80\nSeccomp:\t2\n");
  assert.equal(await printed(kubectl, "group-alone"), "0\n2000\n");
  await told(kubectl, "non-root", /container has runAsNonRoot and image will run as root/);
  await told(kubectl, "sysctl", /SysctlForbidden.*"kernel.msgmax" not allowlisted/);
  assert.equal(await kubectl.ok("get pod sysctl -o jsonpath={.status.phase}"), "Failed");
  const nodeName = await kubectl.ok("get nodes -o jsonpath={.items[0].metadata.name}");
  const bound = `nodeName: ${nodeName}\nnodeSelector: {disk: none}`;
  await kubectl.ok("apply -f -", shows("elsewhere", bound, "true"));
  await told(kubectl, "elsewhere", /NodeAffinity.*didn't match Pod's node affinity/);
}

async function told(kubectl: Kubectl, name: string, expected: RegExp): Promise<void> {
  const events = `events --for pod/${name} --types=Warning`;
  await kubectl.until(events, (text) => expected.test(text));
}

/** They need containerd 2.0 or CRI-O, and runc 1.2. */
async function ownUsers(kubectl: Kubectl, { socketPath }: TestRuntime): Promise<void> {
  const cri = connectCri(socketPath, "");
  const hasUsers = offers(await cri.features(), "", "userNamespaces");
  cri.close();
  assert.equal(hasUsers, selectedRuntime() !== "containerd-1.7");
  await kubectl.ok("apply -f -", OWN_USERS);
  if (!hasUsers) {
    return await told(kubectl, "own-root", /UserNamespacesNotSupported.*hostUsers/);
  }
  const ids = new Set<string>();
  for (const [name, user, group] of [["own-root", 0, 0], ["own-user", 1000, 3000]] as const) {
    const [map, ...lines] = (await printed(kubectl, name)).split("\n").filter((line) =>
      !line.startsWith("time=")
    );
    const [own, first, length] = map.trim().split(/ +/);
    assert.deepEqual([own, length], ["0", "65536"]);
    ids.add(first);
    assert.deepEqual(lines, [
      String(user),
      "opened eyJ",
      `${user} ${group}`,
      `${user} ${group}`,
      "",
    ]);
  }
  assert.ok(ids.size === 2 && !ids.has("0"));
}

async function resources(kubectl: Kubectl): Promise<void> {
  await kubectl.ok("apply -f -", RESOURCES);
  const cpus = await kubectl.ok("get nodes -o jsonpath={.items[0].status.allocatable.cpu}");
  assert.equal(
    await printed(kubectl, "resources"),
    `1\nndots:3\nfull\n65536\nwritten\ndrwxrwsrwx\n${cpus} in a file\n`,
  );
  const uid = await kubectl.ok("get pod resources -o jsonpath={.metadata.uid}");
  const mounted = async () => (await Deno.readTextFile("/proc/self/mountinfo")).includes(uid);
  // Memory is released when the pod has terminated, not when it is deleted.
  await until(async () => !await mounted(), 100);
  const disk = "get nodes -o jsonpath={.items[0].status.capacity.ephemeral-storage}";
  assert.match(await kubectl.ok(disk), /^\d+[kMGT]?$/);
}

/** Containers outlive their cluster, and so does their sandboxes' image. */
async function collect({ name, socketPath, tag }: TestRuntime): Promise<void> {
  const spare = "localhost/balsa-test/spare:1";
  const runtime = connectCri(socketPath, "");
  const names = async () => (await runtime.listImages()).flatMap((one) => one.names);
  // Images are identified by content, so a new name alone would not be a new image.
  await tag(TEST_IMAGE, spare);
  // containerd lists the new name once it has handled its own event.
  await eventually(async () => (await names()).includes(spare), true);
  for (const { id } of await runtime.listContainers()) await runtime.removeContainer(id);
  const collector = new ImageCollector(runtime, (_, error) => assert.fail(error));
  await collector.look([], 0);
  assert.ok(await collector.free(Infinity, [], 200_000) > 0);
  const tags = (await names()).filter((one) => !one.includes("@"));
  assert.deepEqual(tags, ["localhost/balsa-test/pause:1"]);
  assert.match(String(await runtime.imageDirectory()), name === "cri-o" ? /overlay/ : /containerd/);
  runtime.close();
}
