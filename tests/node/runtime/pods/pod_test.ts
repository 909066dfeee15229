/**
 * Tests of a pod on a real container runtime: start, logs, exec with its exit code, restarts,
 * deletion.
 */
import assert from "node:assert/strict";
import { freePort } from "../../../free_port.ts";
import { Kubectl, makeDataDir, startCluster } from "../../../system/cluster.ts";
import {
  RUNTIME_NEEDS,
  runtimeFlags,
  startRuntime,
  TEST_IMAGE,
  type TestRuntime,
} from "../../../system/runtime/start.ts";
import { checkStop, systemTest } from "../../../system/tools.ts";
import { TIMEOUT } from "../../../until.ts";

const POD = `apiVersion: v1
kind: ConfigMap
metadata: {name: greeting}
data: {text: hello from a file}
---
apiVersion: v1
kind: Pod
metadata: {name: real, labels: {app: real}}
spec:
  terminationGracePeriodSeconds: 1
  volumes:
  - {name: files, configMap: {name: greeting}}
  - {name: scratch, emptyDir: {}}
  initContainers:
  - name: first
    image: ${TEST_IMAGE}
    command: [sh, -c, "echo prepared > /scratch/note"]
    volumeMounts: [{name: scratch, mountPath: /scratch}]
  containers:
  - name: main
    image: ${TEST_IMAGE}
    command: [sh, -c, "cat /files/text; echo; cat /scratch/note; echo I am $NAME at $IP; exec sleep 3600"]
    env:
    - {name: NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
    - {name: IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
    volumeMounts:
    - {name: files, mountPath: /files, readOnly: true}
    - {name: scratch, mountPath: /scratch}
`;
const JOB = `apiVersion: v1
kind: Pod
metadata: {name: once}
spec:
  restartPolicy: Never
  containers:
  - {name: c, image: "${TEST_IMAGE}", command: [sh, -c, "echo done; exit 4"]}
`;

systemTest(
  "a pod over CRI: start, logs, exec, restart, deletion",
  ["kubectl-1.36", ...RUNTIME_NEEDS],
  async (test) => {
    const dataDir = await makeDataDir();
    const runtime = await startRuntime();
    const flags = runtimeFlags(runtime);
    const options = { dataDir, port: freePort(), flags };
    let cluster = await startCluster(options);
    try {
      await walk(test, new Kubectl("kubectl-1.36", cluster), runtime.name);
      await test.step("pods continue to run during a restart of balsa up", async () => {
        const id = "get pod real -o jsonpath={.status.containerStatuses[0].containerID}";
        const before = await new Kubectl("kubectl-1.36", cluster).ok(id);
        assert.equal(await cluster.stop(), 0);
        cluster = await startCluster(options);
        const kubectl = new Kubectl("kubectl-1.36", cluster);
        assert.match(await kubectl.ok("exec real -- cat /scratch/note"), /prepared/);
        assert.equal(await kubectl.ok(id), before);
      });
      await goneAfterDelete(test, new Kubectl("kubectl-1.36", cluster), runtime);
    } finally {
      await checkStop(cluster);
      await runtime.stop();
      await Deno.remove(dataDir, { recursive: true });
    }
  },
);

async function walk(test: Deno.TestContext, kubectl: Kubectl, runtimeName: string) {
  await test.step("the node's status contains the container runtime", async () => {
    const expected = new RegExp(` Ready .*${runtimeName}://\\d`);
    assert.match(await kubectl.ok("get nodes -o wide"), expected);
  });

  await test.step("the pod runs, and its log shows its volumes and fields", async () => {
    await kubectl.ok("apply -f -", POD);
    await kubectl.ok(`wait --for=condition=Ready pod/real ${TIMEOUT}`);
    const ip = await kubectl.ok("get pod real -o jsonpath={.status.podIP}");
    const log = await kubectl.until("logs real", (text) => text.includes("I am"));
    assert.equal(log, `hello from a file\nprepared\nI am real at ${ip}\n`);
    assert.match(await kubectl.ok("logs real --tail=1 --timestamps"), /^\d{4}-\S+Z I am real/);
  });

  await test.step("logs -f returns later lines", async () => {
    await using log = kubectl.follow("logs -f real");
    await log.shows(/I am real/);
    await kubectl.ok("exec real -- sh -c 'echo later > /proc/1/fd/1'");
    await log.shows(/I am real.*\nlater\n/);
  });

  await test.step("exec: output, exit code and input", async () => {
    assert.equal(await kubectl.ok("exec real -- cat /scratch/note"), "prepared\n");
    const failed = await kubectl.try(["exec", "real", "--", "sh", "-c", "echo no >&2; exit 3"]);
    assert.equal(failed.code, 3);
    assert.match(failed.stderr, /no\ncommand terminated with exit code 3/);
    const piped = await kubectl.ok("exec -i real -- head -n 1", "typed\n");
    assert.equal(piped, "typed\n");
  });

  await test.step("the node reports the usage of its pods", async () => {
    assert.match(await kubectl.ok("top pod real"), /\nreal +\d+m +\d+Mi/);
    const [node] = (await kubectl.ok("get nodes -o name")).trim().split("/").slice(1);
    const summary = await kubectl.ok(`get --raw /api/v1/nodes/${node}/proxy/stats/summary`);
    assert.equal(JSON.parse(summary).pods[0].podRef.name, "real");
    assert(JSON.parse(summary).pods[0]["ephemeral-storage"].usedBytes > 0, summary);
  });

  await test.step("a pod with restartPolicy Never fails with its exit code", async () => {
    await kubectl.ok("apply -f -", JOB);
    await kubectl.until("get pod once -o jsonpath={.status.phase}", (text) => text === "Failed");
    const code =
      "get pod once -o jsonpath={.status.containerStatuses[0].state.terminated.exitCode}";
    assert.equal(await kubectl.ok(code), "4");
    assert.equal(await kubectl.ok("logs once"), "done\n");
  });
}

async function goneAfterDelete(
  test: Deno.TestContext,
  kubectl: Kubectl,
  runtime: TestRuntime,
) {
  await test.step("a killed container is restarted", async () => {
    const field = (name: string) =>
      `get pod real -o jsonpath={.status.containerStatuses[0].${name}}`;
    const id = await kubectl.ok(field("containerID"));
    assert.equal(await kubectl.ok(field("restartCount")), "0");
    await runtime.kill(id.replace(/^.*:\/\//, ""));
    await kubectl.until(field("restartCount"), (text) => text === "1");
    await kubectl.ok(`wait --for=condition=Ready pod/real ${TIMEOUT}`);
    assert.match(await kubectl.ok("logs -p real"), /I am real/);
  });

  await test.step("deleted pods leave no containers", async () => {
    await kubectl.ok(`delete pod real once ${TIMEOUT}`);
    assert.match(await kubectl.refused("get pod real"), /NotFound/);
    assert.deepEqual(await runtime.list(), []);
  });
}
