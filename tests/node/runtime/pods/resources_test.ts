/** Tests of pods' cgroups on a real machine: created, resized and deleted with the pod. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { findHierarchy } from "../../../../agents/kubelet/cgroups/hierarchy.ts";
import { FAKE_DEVICE, startDevicePlugin } from "../../../fakes/device_plugin.ts";
import { Kubectl, withCluster } from "../../../system/cluster.ts";
import {
  RUNTIME_NEEDS,
  runtimeFlags,
  startRuntime,
  TEST_IMAGE,
} from "../../../system/runtime/start.ts";
import { systemTest } from "../../../system/tools.ts";
import { TIMEOUT } from "../../../until.ts";

const POD = `apiVersion: v1
kind: Pod
metadata: {name: small}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: c
    image: ${TEST_IMAGE}
    command: [sleep, "600"]
    resources: {requests: {cpu: 100m, memory: 32Mi}, limits: {cpu: 200m, memory: 64Mi}}
`;

const DEVICE_POD = `apiVersion: v1
kind: Pod
metadata: {name: device}
spec:
  restartPolicy: Never
  containers:
  - name: c
    image: ${TEST_IMAGE}
    command: [sh, -c, "echo data > /dev/d && echo $DONGLES /dev/d"]
    resources: {limits: {${FAKE_DEVICE}: 1}}
`;

const REJECTED_POD = `apiVersion: v1
kind: Pod
metadata: {name: rejected}
spec:
  securityContext: {sysctls: [{name: kernel.msgmax, value: "65536"}]}
  containers: [{name: c, image: ${TEST_IMAGE}}]
`;

/** A positive score needs no capability. */
const SCORE = ["--oom-score-adj", "17"];

systemTest(
  "a pod over CRI has its own cgroup, and can be resized",
  ["kubectl-1.36", ...RUNTIME_NEEDS],
  async (test) => {
    const runtime = await startRuntime();
    try {
      await withCluster([...runtimeFlags(runtime), ...SCORE], async (cluster) => {
        const kubectl = new Kubectl("kubectl-1.36", cluster);
        await test.step("the node's process has the score of --oom-score-adj", async () => {
          assert.equal(await Deno.readTextFile(`/proc/${cluster.pid}/oom_score_adj`), "17\n");
        });
        await walk(test, kubectl);
        await test.step("a rejected pod shows the reason as its status", async () => {
          await kubectl.ok("apply -f -", REJECTED_POD);
          await kubectl.until("get pod rejected", (text) => / SysctlForbidden /.test(text));
        });
        await test.step("a pod gets the device that it requests", async () => {
          const { stop } = await startDevicePlugin(join(cluster.dataDir, "kubelet"), [
            { ID: "d1", health: "Healthy" },
          ]);
          await kubectl.ok("apply -f -", DEVICE_POD);
          const log = await kubectl.until("logs device", (text) => text !== "");
          assert.equal(log, "d1 /dev/d\n");
          await stop();
        });
      });
    } finally {
      await runtime.stop();
    }
  },
);

async function walk(test: Deno.TestContext, kubectl: Kubectl): Promise<void> {
  const hierarchy = (await findHierarchy())!;
  await kubectl.ok("apply -f -", POD);
  await kubectl.ok(`wait --for=condition=Ready pod/small ${TIMEOUT}`);
  const uid = await kubectl.ok("get pod small -o jsonpath={.metadata.uid}");
  const group = join(hierarchy.directories.memory, "kubepods/burstable", `pod${uid}`);
  const groups = async function* () {
    yield group;
    for await (const { isDirectory, name } of Deno.readDir(group)) {
      if (isDirectory) yield join(group, name);
    }
  };
  const memoryLimit = hierarchy.version === 1 ? "memory.limit_in_bytes" : "memory.max";

  await test.step("the pod's containers are in its cgroup, with its limits", async () => {
    assert.equal((await Deno.readTextFile(join(group, memoryLimit))).trim(), String(64 * 2 ** 20));
    const containers = await Array.fromAsync(groups());
    assert.equal(containers.length, 3, "its own, the sandbox's and the container's");
  });

  await test.step("a resize changes both limits without a restart", async () => {
    const amounts = '{"requests":{"memory":"48Mi"},"limits":{"memory":"96Mi","cpu":"300m"}}';
    const patch = `{"spec":{"containers":[{"name":"c","resources":${amounts}}]}}`;
    await kubectl.ok(`patch pod small --subresource resize -p '${patch}'`);
    const status = "{.status.containerStatuses[0].resources.limits.memory}";
    await kubectl.until(`get pod small -o jsonpath=${status}`, (text) => text === "96Mi");
    const limits = await Array.fromAsync(groups(), async (directory) => {
      return Number(await Deno.readTextFile(join(directory, memoryLimit))) / 2 ** 20;
    });
    assert.equal(limits.filter((one) => one === 96).length, 2, `${limits}`);
    const restarts = "{.status.containerStatuses[0].restartCount}";
    assert.equal(await kubectl.ok(`get pod small -o jsonpath=${restarts}`), "0");
    const conditions = "{.status.conditions[*].type}";
    await kubectl.until(
      `get pod small -o jsonpath=${conditions}`,
      (text) => !text.includes("PodResize"),
    );
    // Usage comes from cgroups: for its statistics, CRI-O reads all files of all containers.
    const node = await kubectl.ok("get pod small -o jsonpath={.spec.nodeName}");
    const read = (path: string) => kubectl.ok(`get --raw /api/v1/nodes/${node}/proxy/${path}`);
    const calls = async () =>
      /operations_total\{.*"list_container_stats".*/.exec(await read("metrics"))?.[0];
    const callsBefore = await calls();
    assert.match(await read("metrics/resource"), /container_memory_working_set_bytes.*"small"/);
    assert.equal(await calls(), callsBefore);
  });

  await test.step("after the resize the container still can't swap, and is killed as a whole", async () => {
    const id = await kubectl.ok(
      "get pod small -o jsonpath={.status.containerStatuses[0].containerID}",
    );
    const own = (await Array.fromAsync(groups())).find((path) => path.includes(id.split("//")[1]));
    const expected = hierarchy.version === 1
      ? { "memory.memsw.limit_in_bytes": 96 * 2 ** 20 }
      : { "memory.swap.max": 0, "memory.oom.group": 1 };
    const files = await Array.fromAsync(Deno.readDir(own!), ({ name }) => name);
    for (const [name, value] of Object.entries(expected)) {
      // A kernel without the swap controller has no such file.
      if (!files.includes(name)) continue;
      assert.equal(Number(await Deno.readTextFile(join(own!, name))), value, name);
    }
  });

  await test.step("the cgroup is deleted with the pod", async () => {
    await kubectl.ok(`delete pod/small ${TIMEOUT}`);
    for (const directory of hierarchy.all) {
      const path = join(directory, "kubepods/burstable", `pod${uid}`);
      await assert.rejects(Deno.stat(path), Deno.errors.NotFound, path);
    }
  });
}
