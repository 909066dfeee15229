/**
 * Tests of crashes of the kubelet and of its container runtime: all requested pods start, and
 * deleted ones are removed completely.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { freePort } from "../../free_port.ts";
import { Kubectl, makeDataDir, startCluster } from "../../system/cluster.ts";
import { podRemains } from "../../system/runtime/remains.ts";
import {
  RUNTIME_NEEDS,
  runtimeFlags,
  startRuntime,
  TEST_IMAGE,
} from "../../system/runtime/start.ts";
import { systemTest } from "../../system/tools.ts";
import { TIMEOUT, until } from "../../until.ts";

const REPLICAS = 3;
const APP = `apiVersion: apps/v1
kind: Deployment
metadata: {name: app}
spec:
  replicas: ${REPLICAS}
  selector: {matchLabels: {app: app}}
  template:
    metadata: {labels: {app: app}}
    spec:
      terminationGracePeriodSeconds: 1
      volumes: [{name: memory, emptyDir: {medium: Memory}}]
      containers:
      - {name: c, image: "${TEST_IMAGE}", command: [sleep, "600"], volumeMounts: [{name: memory, mountPath: /m}]}
`;
const AVAILABLE = `wait --for=condition=Available deployment/app ${TIMEOUT}`;
const FIELDS = "{.metadata.uid} {.status.containerStatuses[0].containerID}";

systemTest(
  "pods start and terminate in spite of crashes of the kubelet and the runtime",
  ["kubectl-1.36", ...RUNTIME_NEEDS],
  async (test) => {
    const dataDir = await makeDataDir();
    const runtime = await startRuntime();
    const options = { dataDir, port: freePort(), flags: runtimeFlags(runtime) };
    let cluster = await startCluster(options);
    const kubectl = new Kubectl("kubectl-1.36", cluster);
    const crash = async () => {
      await cluster.kill();
      cluster = await startCluster(options);
    };
    const uids = new Set<string>();
    /** Container ids by the uid of their pod. */
    const running = async () => {
      const text = await kubectl.ok(
        `get pods -l app=app -o 'jsonpath={range .items[*]}${FIELDS}{"\\n"}{end}'`,
      );
      const pods = new Map(
        text.trim().split("\n").map((line) => line.split(" ") as [string, string]),
      );
      for (const uid of pods.keys()) uids.add(uid);
      return pods;
    };
    try {
      await test.step("a kubelet crash while pods start: each pod runs once", async () => {
        await kubectl.ok("apply -f -", APP);
        await until(async () => (await runtime.list()).length > 0, 100);
        await crash();
        await kubectl.ok(AVAILABLE);
        await running();
        // A sandbox and a container each.
        await until(async () => (await runtime.list()).length === 2 * REPLICAS, 100);
      });
      await test.step("a runtime crash: containers continue, and a deletion completes after the restart", async () => {
        const before = await running();
        await runtime.end();
        const [name] = (await kubectl.ok("get pods -l app=app -o name")).split("\n");
        await kubectl.ok(`delete ${name} --wait=false`);
        await runtime.start();
        await kubectl.ok(`wait --for=delete ${name} ${TIMEOUT}`);
        await kubectl.ok(AVAILABLE);
        const kept = [...await running()].filter(([uid, id]) => before.get(uid) === id);
        assert.equal(kept.length, REPLICAS - 1);
      });
      await test.step("a kubelet crash while pods terminate: nothing remains of them", async () => {
        await kubectl.ok("delete deployment/app");
        const ending = "get pods -l app=app -o jsonpath={.items[*].metadata.deletionTimestamp}";
        await kubectl.until(ending, (text) => text !== "");
        await crash();
        await kubectl.until("get pods -o name", (text) => text === "");
        const remains = () => podRemains(runtime, join(dataDir, "kubelet"), [...uids]);
        await until(async () => (await remains()).length === 0, 100).catch(() => {});
        assert.deepEqual(await remains(), []);
      });
    } finally {
      await cluster.stop();
      await runtime.stop();
      await Deno.remove(dataDir, { recursive: true });
    }
  },
);
