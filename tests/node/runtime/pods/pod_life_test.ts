/**
 * Tests of a pod's lifecycle on a real container runtime: hooks, sidecars, probes, termination
 * messages, deadlines, debugging.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { Kubectl, withCluster } from "../../../system/cluster.ts";
import {
  RUNTIME_NEEDS,
  runtimeFlags,
  startRuntime,
  TEST_IMAGE,
} from "../../../system/runtime/start.ts";
import { systemTest } from "../../../system/tools.ts";
import { TIMEOUT, until } from "../../../until.ts";

/** With 1,000 bytes each, they exceed the 10 MiB at which a log is rotated. */
const LINES = 10_500;

const pods = (shared: string) => `apiVersion: v1
kind: Pod
metadata: {name: app}
spec:
  terminationGracePeriodSeconds: 120
  volumes: [{name: notes, hostPath: {path: ${shared}}}]
  initContainers:
  - name: side
    image: ${TEST_IMAGE}
    restartPolicy: Always
    command: [sh, -c, "trap 'echo side >> /notes/end; exit' TERM; while true; do sleep 0.1; done"]
    volumeMounts: [{name: notes, mountPath: /notes}]
  containers:
  - name: web
    image: ${TEST_IMAGE}
    command: [sh, -c, "trap 'echo web >> /notes/end; exit' TERM; while true; do sleep 0.1; done"]
    volumeMounts: [{name: notes, mountPath: /notes}]
    startupProbe: {exec: {command: [cat, /notes/started]}, periodSeconds: 1, timeoutSeconds: 60}
    readinessProbe:
      {exec: {command: [cat, /notes/started]}, periodSeconds: 1, timeoutSeconds: 60, failureThreshold: 1}
    lifecycle:
      postStart: {exec: {command: [sh, -c, "echo yes > /notes/started"]}}
      preStop:
        exec:
          command:
          - sh
          - -c
          - echo hook >> /notes/end; rm /notes/started; until [ -e /notes/go ]; do sleep 0.1; done
---
apiVersion: v1
kind: Pod
metadata: {name: forced}
spec:
  terminationGracePeriodSeconds: 120
  volumes: [{name: notes, hostPath: {path: ${shared}}}]
  containers:
  - name: c
    image: ${TEST_IMAGE}
    command: [sh, -c, "trap 'echo TERM >> /notes/forced' TERM; while true; do sleep 0.3; done"]
    volumeMounts: [{name: notes, mountPath: /notes}]
    lifecycle: {preStop: {exec: {command: [sh, -c, "echo hook >> /notes/forced"]}}}
---
apiVersion: v1
kind: Pod
metadata: {name: words}
spec:
  restartPolicy: Never
  containers:
  - {name: file, image: "${TEST_IMAGE}", command: [sh, -c, "echo from the file > /dev/termination-log"]}
  - {name: log, image: "${TEST_IMAGE}", command: [sh, -c, "echo from the log; exit 1"], terminationMessagePolicy: FallbackToLogsOnError}
---
apiVersion: v1
kind: Pod
metadata: {name: late}
spec:
  activeDeadlineSeconds: 1
  terminationGracePeriodSeconds: 0
  containers: [{name: c, image: "${TEST_IMAGE}", command: [sleep, "600"]}]
---
apiVersion: v1
kind: Pod
metadata: {name: long}
spec:
  restartPolicy: Never
  volumes: [{name: notes, hostPath: {path: ${shared}}}]
  containers:
  - name: c
    image: ${TEST_IMAGE}
    volumeMounts: [{name: notes, mountPath: /notes}]
    command:
    - sh
    - -c
    - |
      after() { until [ -e /notes/$1 ]; do sleep 0.3; done; }
      echo first
      after followed; busybox yes ${"x".repeat(999)} | head -n ${LINES}
      after rotated; echo last
---
apiVersion: v1
kind: Pod
metadata: {name: unprepared}
spec:
  restartPolicy: Never
  initContainers: [{name: i, image: "${TEST_IMAGE}", command: ["false"]}]
  containers: [{name: c, image: "${TEST_IMAGE}"}]
---
apiVersion: batch/v1
kind: Job
metadata: {name: imageless}
spec:
  backoffLimit: 0
  podReplacementPolicy: Failed
  template:
    spec:
      restartPolicy: Never
      containers: [{name: c, image: localhost/missing, imagePullPolicy: Never}]
`;

systemTest(
  "pod lifecycle over CRI: hooks, sidecars, probes, termination messages, deadlines, kubectl debug",
  ["kubectl-1.36", ...RUNTIME_NEEDS],
  async (test) => {
    const shared = await Deno.makeTempDir({ prefix: "balsa-notes-" });
    const runtime = await startRuntime();
    try {
      await withCluster(runtimeFlags(runtime), async (cluster) => {
        await walk(test, new Kubectl("kubectl-1.36", cluster), shared);
      });
    } finally {
      await runtime.stop();
      await Deno.remove(shared, { recursive: true });
    }
  },
);

async function walk(test: Deno.TestContext, kubectl: Kubectl, shared: string): Promise<void> {
  await kubectl.ok("apply -f -", pods(shared));
  const phase = (name: string, expected: string) =>
    kubectl.until(`get pod ${name} -o jsonpath={.status.phase}`, (text) => text === expected);

  await test.step("the pod is ready after its postStart hook and startup probe", async () => {
    await kubectl.ok(`wait --for=condition=Ready pod/app ${TIMEOUT}`);
  });

  await test.step("kubectl debug shows the processes of the target container", async () => {
    const command = `debug app --image=${TEST_IMAGE} --target=web -c look -- sh -c`;
    await kubectl.ok(`${command} 'cat /proc/1/cmdline'`);
    const log = await kubectl.until("logs app -c look", (text) => text !== "");
    assert.match(log, /echo web/);
  });

  await test.step("the termination message is read from its file, or after a failure from the log", async () => {
    await phase("words", "Failed");
    const path = "{.status.containerStatuses[*].state.terminated.message}";
    const messages = await kubectl.ok(`get pod words -o jsonpath=${path}`);
    assert.equal(messages, "from the file\n from the log\n");
  });

  await test.step("a pod fails after its activeDeadlineSeconds, or if its init container fails", async () => {
    await phase("late", "Failed");
    assert.equal(await kubectl.ok("get pod late -o jsonpath={.status.reason}"), "DeadlineExceeded");
    await phase("unprepared", "Failed");
  });

  await test.step("a Job's pod that never started fails when it is deleted", async () => {
    await kubectl.until("get pods -l job-name=imageless", (text) => /ErrImageNeverPull/.test(text));
    await kubectl.ok(`delete pods -l job-name=imageless ${TIMEOUT}`);
    await kubectl.ok(`wait --for=condition=Failed job/imageless ${TIMEOUT}`);
  });

  await test.step("logs -f returns all lines in spite of a log rotation", async () => {
    await phase("long", "Running");
    await using log = kubectl.follow("logs -f long");
    await log.shows(/^first\n/);
    await Deno.writeTextFile(join(shared, "followed"), "");
    await kubectl.until("logs long --limit-bytes=5", (text) => text !== "first");
    await Deno.writeTextFile(join(shared, "rotated"), "");
    await phase("long", "Succeeded");
    await log.shows(new RegExp(`^first\\n(?:x+\\n){${LINES}}last\\n$`));
    // If the log was rotated while it grew, some of its long lines are in the new file.
    assert.match(await kubectl.ok("logs long"), /^[x\n]*last\n$/);
  });

  await test.step("a force-deleted pod runs its hook, and gets its signal", async () => {
    await kubectl.ok(`wait --for=condition=Ready pod/forced ${TIMEOUT}`);
    await kubectl.ok("delete pod/forced --force --grace-period=0");
    const notes = () => Deno.readTextFile(join(shared, "forced")).catch(() => "");
    await until(async () => await notes() === "hook\nTERM\n", 100);
  });

  await test.step("a terminating pod becomes unready when its probe fails", async () => {
    await kubectl.ok("delete pod/app --wait=false");
    const path = "{.status.containerStatuses[0].ready}{.status.containerStatuses[0].state}";
    await kubectl.until(
      `get pod app -o jsonpath=${path}`,
      (text) => text.startsWith("false") && text.includes("running"),
    );
  });

  await test.step("the preStop hook runs before the container stops, and the sidecar stops last", async () => {
    await Deno.writeTextFile(join(shared, "go"), "");
    await kubectl.ok(`wait --for=delete pod/app ${TIMEOUT}`);
    assert.equal(await Deno.readTextFile(join(shared, "end")), "hook\nweb\nside\n");
  });
}
