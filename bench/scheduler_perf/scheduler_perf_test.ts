/**
 * The harness with tiny parameters, so that the bench can't rot; its arithmetic by hand.
 */
import assert from "node:assert/strict";
import { internalError } from "../../agents/api/status.ts";
import { createInProcessClient } from "../../agents/client/in_process.ts";
import { startServer } from "../../agents/lab/benchmark/cluster.ts";
import { portWith } from "../../agents/lab/cluster/components.ts";
import { runClients } from "./clients.ts";
import { Meters } from "./meters.ts";
import { runWorkload } from "./main.ts";
import { readPerformanceConfig } from "../../agents/lab/benchmark/workloads/performance_config.ts";
import { medianSample } from "./samples.ts";
import { ThroughputCollector } from "./throughput.ts";
import { resolveCount, selectWorkloads } from "../../agents/lab/benchmark/workloads/workload.ts";
import { TEST_CASES } from "../../agents/lab/benchmark/workloads/cases/mod.ts";

/** Small enough for a unit test: at most this many nodes and pods in all. */
const TINY = 60;

Deno.test("throughput counts every second and ends with the last binding", () => {
  const collector = new ThroughputCollector(10_000);
  collector.add(300, 10_900);
  collector.add(500, 12_100);
  collector.add(100, 12_500);
  assert.deepEqual(collector.samples(), [0, 300, 1200]);
  const { data, unit, labels } = collector.toItem("Case/Workload/namespace-2");
  assert.equal(data.Average, 360);
  assert.equal(data.Perc50, 300);
  assert.equal(data.Perc99, 1200);
  assert.equal(unit, "pods/s");
  assert.deepEqual(labels, { Name: "Case/Workload/namespace-2", Metric: "SchedulingThroughput" });
});

Deno.test("a last window that is too short to be a sample counts in the mean only", () => {
  const collector = new ThroughputCollector(0);
  collector.add(1000, 500);
  collector.add(10, 1100);
  assert.deepEqual(collector.samples(), [1000]);
  assert.equal(Math.round(collector.toItem("x").data.Average), 918);
});

Deno.test("reports the whole median run, and the spread of all runs", () => {
  const run = (pods: number) => [
    { data: { Average: pods }, unit: "pods/s", labels: { Metric: "SchedulingThroughput" } },
    { data: { Average: pods / 10 }, unit: "MiB", labels: { Metric: "PeakMemory" } },
  ];
  const [throughput, memory] = medianSample([run(300), run(100), run(200)]);
  assert.deepEqual(throughput.data, {
    Average: 200,
    Samples: 3,
    SlowestSample: 100,
    FastestSample: 300,
  });
  assert.equal(memory.data.Average, 20);
  assert.equal(medianSample([run(5), run(9)])[0].data.Average, 5);
});

Deno.test("workloads are found by full name, by case and by upstream's names of variants", () => {
  const names = (pattern: string) => selectWorkloads(TEST_CASES, pattern).map(({ name }) => name);
  assert.deepEqual(names("SchedulingBasic/5000Nodes"), ["SchedulingBasic/5000Nodes"]);
  const basic = TEST_CASES.find(({ name }) => name === "SchedulingBasic");
  assert.equal(names("SchedulingBasic").length, basic?.workloads.length);
  assert.deepEqual(names("SchedulingBasic/5000Nodes_10000Pods_QueueingHintsEnabled"), [
    "SchedulingBasic/5000Nodes_10000Pods",
  ]);
  assert.deepEqual(names("Scheduling"), []);
});

Deno.test("every count that an operation names is a parameter of each workload", () => {
  for (const { testCase, workload, name } of everyWorkload()) {
    for (const operation of testCase.operations) {
      if (!("count" in operation) || operation.count === undefined) continue;
      assert(resolveCount(operation.count, workload.params) > 0, name);
    }
  }
});

function everyWorkload() {
  return TEST_CASES.flatMap(({ name }) => selectWorkloads(TEST_CASES, name));
}

for (const selected of everyWorkload()) {
  const size = Object.values(selected.workload.params).reduce((sum, value) => sum + value, 0);
  if (size > TINY) continue;
  Deno.test(`${selected.name} schedules all its pods`, async () => {
    const items = await runWorkload(selected, "direct");
    const metrics = items.map(({ labels }) => labels.Metric);
    assert(metrics.includes("SchedulingThroughput"));
    assert(metrics.includes("SchedulingAttemptDuration"));
    assert(metrics.includes("LongestStall"));
    for (const { data, labels } of items) {
      for (const value of Object.values(data)) assert(Number.isFinite(value), labels.Metric);
    }
  });
}

Deno.test("the same over HTTPS, with the clients in a thread of their own", async () => {
  const [selected] = selectWorkloads(TEST_CASES, "SchedulingBasic/5Nodes");
  const items = await runWorkload(selected, "https");
  const one = (metric: string) => items.find(({ labels }) => labels.Metric === metric);
  const { Client, ClientThread } = items[0].labels;
  assert.deepEqual({ Client, ClientThread }, { Client: "https", ClientThread: "own" });
  const throughput = one("SchedulingThroughput");
  assert(throughput !== undefined && throughput.data.Average > 0);
  assert.equal(one("Attempts")?.data.Average, selected.workload.params.measurePods);
  for (const metric of ["LongestStall", "LongestServerStall"]) {
    assert(Number.isFinite(one(metric)?.data.Average), metric);
  }
});

Deno.test("a failed client thread reports the reason", async () => {
  const [selected] = selectWorkloads(TEST_CASES, "SchedulingBasic/5Nodes");
  const workload = { ...selected.workload, params: {} };
  await assert.rejects(
    runWorkload({ ...selected, workload }, "https"),
    /has no parameter initNodes/,
  );
});

Deno.test("a run fails if the Event of one bound pod is missing", async () => {
  await using stack = new AsyncDisposableStack();
  const directory = await Deno.makeTempDir();
  stack.defer(() => Deno.remove(directory, { recursive: true }));
  const { port } = stack.use(await startServer(directory)).api;
  let events = 0;
  const losing = portWith(
    port,
    (call) =>
      call.verb === "create" && call.resource.kind === "Event" && ++events === 3
        ? Promise.reject(internalError("lost"))
        : port.call(call),
  );
  const [selected] = selectWorkloads(TEST_CASES, "SchedulingBasic/5Nodes");
  await assert.rejects(
    runClients(
      selected,
      (user) => createInProcessClient({ port: losing, user }),
      new Meters(),
      200,
    ),
    /\d+ pods were bound, but only \d+ have a Scheduled Event/,
  );
});

const CONFIG = `
- name: Spread
  defaultPodTemplatePath: pod.yaml
  workloadTemplate:
  - {opcode: createNodes, countParam: $nodes, labelNodePrepareStrategy: {labelKey: zone, labelValues: [a, b]}}
  - {opcode: createPods, count: 6, collectMetrics: true}
  - {opcode: barrier}
  workloads:
  - {name: 3Nodes, labels: [short], params: {nodes: 3}}
- name: Devices
  workloadTemplate: [{opcode: reboot}]
`;

Deno.test("upstream's own files run, and what is not supported is named", async () => {
  const directory = await Deno.makeTempDir();
  await Deno.writeTextFile(`${directory}/performance-config.yaml`, CONFIG);
  const pod = "kind: Pod\napiVersion: v1\nmetadata: {generateName: pod-}\n" +
    "spec: {containers: [{name: pause, image: pause}]}\n";
  await Deno.writeTextFile(`${directory}/pod.yaml`, pod);
  const config = await readPerformanceConfig(`${directory}/performance-config.yaml`);
  await Deno.remove(directory, { recursive: true });
  assert.deepEqual(config.problems, ["Devices: operation reboot is not supported"]);
  const [selected] = selectWorkloads(config.testCases, "Spread");
  const items = await runWorkload(selected, "direct");
  const throughput = items.find(({ labels }) => labels.Metric === "SchedulingThroughput");
  assert.equal(throughput?.labels.Name, "Spread/3Nodes/namespace-1");
  assert.equal(items.find(({ labels }) => labels.Metric === "Attempts")?.data.Average, 6);
});
