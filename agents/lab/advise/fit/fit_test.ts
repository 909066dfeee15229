/**
 * Tests of `balsa advise fit --estimate` with saved clusters: whether pods fit, and what each kind of node requires.
 */
import assert from "node:assert/strict";
import { EMPTY_SPEC } from "../../../../scheduler/mod.ts";
import { encodeNode } from "../../../kube_scheduler/encode.ts";
import { StartupError } from "../../../machine/startup_error.ts";
import type { RecordedEvent } from "../../simulation/recording/format.ts";
import { readCluster } from "../../sources/read_cluster.ts";
import { atItsEnd, savedCluster } from "./clusters.ts";
import { fitCommand } from "../command.ts";
import { fitManifests } from "./estimate_fit.ts";
import { formatFits } from "./format_fits.ts";

const node = (name: string, cpu: string, labels = {}, spec = {}) => ({
  apiVersion: "v1",
  kind: "Node",
  metadata: { name, labels },
  spec,
  status: { allocatable: { cpu, memory: "8Gi", pods: "110", "nvidia.com/mig-1g.5gb": "2" } },
});

const containers = (cpu: string, more = {}) => [
  { name: "c", image: "i", resources: { requests: { cpu, ...more }, limits: more } },
];

const TAINT = { key: "gpu", value: "true", effect: "NoSchedule" };
const CLUSTER = JSON.stringify({
  apiVersion: "v1",
  kind: "List",
  items: [
    node("fast", "4", { disk: "fast" }),
    node("slow", "4"),
    node("gpu", "64", {}, { taints: [TAINT] }),
    {
      apiVersion: "v1",
      kind: "Pod",
      metadata: { name: "there", namespace: "default", uid: "there" },
      spec: { nodeName: "fast", containers: containers("3") },
      status: { phase: "Running" },
    },
  ],
});

const job = (name: string, count: number, spec: object) => ({
  apiVersion: "batch/v1",
  kind: "Job",
  metadata: { name },
  spec: {
    parallelism: count,
    completions: count,
    template: { spec: { restartPolicy: "Never", ...spec } },
  },
});

async function ask(...objects: object[]): Promise<string[]> {
  const path = await Deno.makeTempFile();
  try {
    await Deno.writeTextFile(path, CLUSTER);
    const cluster = await readCluster({ kind: "manifests", files: [path] }, savedCluster);
    const text = objects.map((object) => JSON.stringify(object)).join("\n---\n");
    const fits = await fitManifests(cluster, [{ name: "app.yaml", text }], "default");
    return formatFits(fits).split("\n").filter((line) =>
      !/nodes are available|note: this is an estimate/.test(line)
    );
  } finally {
    await Deno.remove(path);
  }
}

Deno.test("the smallest change that makes a pod fit is listed for each kind of node", async () => {
  const spec = { nodeSelector: { disk: "fast" }, containers: containers("1500m") };
  assert.deepEqual(await ask(job("web", 1, spec)), [
    "Job web: does not fit",
    "  fast: request cpu 1 instead of 1.5",
    "  slow: drop nodeSelector disk=fast",
    "  gpu: tolerate taint gpu=true:NoSchedule; drop nodeSelector disk=fast",
  ]);
  const slices = { "nvidia.com/mig-1g.5gb": 1 };
  assert.deepEqual(await ask(job("mig", 5, { containers: containers("1m", slices) })), [
    "Job mig: 4 of 5 fit",
    "  fast, slow: request no nvidia.com/mig-1g.5gb: none is free",
    "  gpu: tolerate taint gpu=true:NoSchedule",
  ]);
});

Deno.test("the estimate applies the defaults of pods, and takes empty fields to be absent", async () => {
  const limited = [{
    name: "c",
    image: "i",
    resources: { limits: { cpu: "3" } },
    livenessProbe: null,
  }];
  const web = job("web", 2, { containers: limited, volumes: null, initContainers: null });
  Object.assign(web.spec.template, { metadata: { annotations: null } });
  assert.equal((await ask(web))[0], "Job web: 1 of 2 fit");
  await assert.rejects(
    ask(job("web", 1, { containers: limited, volumes: 1 })),
    /Job web: .*volumes/,
  );
});

Deno.test("for a Job, its parallel pods have to fit", async () => {
  const wide = job("wide", 9, { containers: containers("1") });
  const narrow = { ...wide, spec: { ...wide.spec, parallelism: 2 } };
  assert.deepEqual(await ask(narrow), ["Job wide: fits (slow × 2)"]);
  assert.equal((await ask(wide))[0], "Job wide: 5 of 9 fit");
});

Deno.test("a gang fits completely or not at all", async () => {
  const group = (minCount: number) => ({
    apiVersion: "scheduling.k8s.io/v1alpha2",
    kind: "PodGroup",
    metadata: { name: "train" },
    spec: { schedulingPolicy: { gang: { minCount } } },
  });
  const spec = { schedulingGroup: { podGroupName: "train" }, containers: containers("2") };
  assert.deepEqual(await ask(group(2), job("a", 1, spec), job("b", 1, spec)), [
    "PodGroup default/train: fits (slow × 2)",
  ]);
  const [head] = await ask(group(3), job("a", 2, spec), job("b", 1, spec));
  assert.equal(head, "PodGroup default/train: 0 of 3 fit");
  const [, reason] = await ask(job("a", 1, spec));
  assert.match(reason, /waiting for pods's pod group "train"/);
});

Deno.test("a recording is used with its final state", async () => {
  const nodes = [node("gone", "64"), node("left", "4")].map((it) => encodeNode(it));
  const spec = { ...EMPTY_SPEC, requests: { ...EMPTY_SPEC.requests, cpuMilli: 3000 } };
  const at = { atMillis: 0 };
  const events: RecordedEvent[] = [
    ...nodes.map((node) => ({ kind: "node" as const, ...at, node })),
    { kind: "spec", id: 0, spec },
    ...["ended", "stays"].flatMap((uid): RecordedEvent[] => [
      { kind: "pod", ...at, uid, name: uid, spec: 0 },
      { kind: "bound", ...at, uid, node: "left" },
    ]),
    { kind: "end", ...at, uid: "ended" },
    { kind: "nodeGone", ...at, name: "gone" },
  ];
  const check = (_: unknown, object: object) => Promise.resolve(object as never);
  const text = JSON.stringify(job("x", 2, { containers: containers("1") }));
  const cluster = { snapshot: atItsEnd(events), check };
  const [fit] = await fitManifests(cluster, [{ name: "x", text }], "default");
  assert.deepEqual([fit.placements, fit.obstacles], [["left"], [
    { nodes: ["left"], changes: ["request no cpu: none is free"] },
  ]]);
});

Deno.test("a file without nodes is rejected", async () => {
  const path = await Deno.makeTempFile();
  await Deno.writeTextFile(path, "kind: Pod\napiVersion: v1\nmetadata: {name: x}");
  const asked = readCluster({ kind: "manifests", files: [path] }, savedCluster);
  await assert.rejects(asked, /there is no Node/);
  await Deno.remove(path);
});

Deno.test("a YAML error in the pods or the cluster is reported with its file and line", async () => {
  const directory = await Deno.makeTempDir();
  const [good, bad] = [`${directory}/good.json`, `${directory}/bad.yaml`];
  try {
    await Deno.writeTextFile(good, CLUSTER);
    await Deno.writeTextFile(bad, "apiVersion: v1\nkind: Pod\nmetadata:\n\tname: x\n");
    const unset = {
      snapshot: null,
      recording: null,
      kubeconfig: null,
      namespace: null,
      from: null,
      estimate: false,
    };
    for (const [file, cluster] of [[bad, good], [good, bad]]) {
      await assert.rejects(
        fitCommand({ ...unset, files: [file], manifests: [cluster], output: "text" }),
        (error) => error instanceof StartupError && /bad.yaml: yaml: line 4/.test(error.message),
      );
    }
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
});
