/** Tests that `nvidia.com/gpu` in manifests is a GPU for policies and metrics. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { metricsOf } from "../../simulation/analysis/figures.ts";
import { loadWorkload } from "../load_workload.ts";
import { POLICIES } from "../../simulation/policies/policies.ts";
import { run, type RunResult, typicalPodsIn } from "../../simulation/run.ts";

const JOB = `apiVersion: batch/v1
kind: Job
metadata: {name: train, namespace: ml}
spec:
  parallelism: 8
  template:
    metadata: {annotations: {balsa.dev/duration: 1h, balsa.dev/estimate: 2h}}
    spec:
      restartPolicy: Never
      containers: [{name: c, image: i, resources: {requests: {nvidia.com/gpu: 1}}}]
`;

const nodesWith = (gpus: number) =>
  [0, 1].map((at) => `---
apiVersion: v1
kind: Node
metadata: {name: n${at}, labels: {nvidia.com/gpu.product: T4}}
status: {allocatable: {cpu: "8", memory: 8Gi, pods: "110", nvidia.com/gpu: "${gpus}"}}
`).join("");

/** @param table of nodes */
async function pack(manifests: string, table?: string): Promise<RunResult> {
  const directory = await Deno.makeTempDir();
  const [file, nodes] = ["all.yaml", "nodes.csv"].map((name) => join(directory, name));
  await Deno.writeTextFile(file, manifests);
  await Deno.writeTextFile(nodes, table ?? "");
  const { workload } = await loadWorkload({
    kind: "manifests",
    files: [file],
    nodes: table && nodes,
  });
  await Deno.remove(directory, { recursive: true });
  assert.deepEqual([workload.pods[0].tenant, workload.pods[0].estimateMillis], ["ml", 7_200_000]);
  const policy = POLICIES.find(({ name }) => name === "gpu-packing")!;
  return run({ workload, policy, seed: 1, typicalPods: typicalPodsIn(workload) });
}

Deno.test("GPUs of device plugins are packed and measured, also on the nodes of a table", async () => {
  const table = "sn,cpu_milli,memory_mib,gpu,model\nn0,8000,8192,8,T4\nn1,8000,8192,8,T4\n";
  for (const result of [await pack(JOB + nodesWith(8)), await pack(JOB, table)]) {
    assert.deepEqual(result.placements, Array(8).fill("n0"));
    assert.equal(metricsOf(result).gpu_allocated_percent, 50);
  }
});

Deno.test("the limits of a template are the requests of its pods", async () => {
  const result = await pack(JOB.replace("requests:", "limits:") + nodesWith(8));
  assert.equal(metricsOf(result).gpu_allocated_percent, 50);
});

Deno.test("a node can have more than 32 GPUs", async () => {
  const small = metricsOf(await pack(JOB + nodesWith(8))).gpu_allocated_percent;
  const large = metricsOf(await pack(JOB + nodesWith(80))).gpu_allocated_percent;
  assert.equal(large, small / 10);
});

Deno.test("a large number of time slices stays a plain resource", async () => {
  const result = await pack(JOB + nodesWith(100_000));
  assert.deepEqual([result.unschedulable, metricsOf(result).gpu_allocated_percent], [0, undefined]);
});
