/**
 * Claim: a node's kubelet adds next to nothing to the time that the container runtime needs for a
 * pod. Processor time and memory are the kubelet's alone; the API server runs in another process,
 * on the same cores.
 */
import { join } from "node:path";
import type { KubeObject } from "../../agents/api/meta.ts";
import { pods as podResource } from "../../agents/api/resources.ts";
import type { Pod } from "../../agents/api/types.ts";
import type { Client } from "../../agents/client/client.ts";
import { connectCri } from "../../agents/kubelet/cri/cri_client.ts";
import {
  containerConfig,
  sandboxConfig,
} from "../../agents/kubelet/container_config/runtime_config.ts";
import type { ContainerRuntime } from "../../agents/kubelet/runtime_port.ts";
import { StartSlots } from "../../agents/kubelet/start_slots.ts";
import { systemClock } from "../../agents/machine/clock.ts";
import { integer } from "../../store/base/flags/flag_types.ts";
import { clientOf, startBalsa, withCluster } from "../../tests/system/cluster.ts";
import { startContainerd, TEST_IMAGE } from "../../tests/system/containerd.ts";
import { JSON_FLAG, readFlags } from "../harness/flags.ts";
import { cpuSeconds, cpuShare, residentBytes } from "../harness/process_usage.ts";
import { type DataItem, printTable, summarize, writeResult } from "../harness/result.ts";

export interface KubeletBenchOptions {
  readonly pods: number;
  /** Rounds in which all pods start together. */
  readonly rounds: number;
  readonly idleSeconds: number;
}

/** Started one after the other, so that no pod waits for another. */
const SINGLE_PODS = 9;
const SETTLE_MILLIS = 3_000;
/** How many pods wait for a node that has yet to start. */
const FIRST_PODS = 3;
/** Pause until memory of many starts is freed, as a part of the idle time. */
const SETTLE_SHARE = 1.5;

export async function benchKubelet(options: KubeletBenchOptions): Promise<DataItem[]> {
  const containerd = await startContainerd([], { hasNetwork: true });
  const directory = await Deno.makeTempDir({ prefix: "balsa-bench-" });
  const runtime = connectCri(containerd.socketPath, directory);
  const items: DataItem[] = [];
  try {
    await withCluster(["--cri", "none", "--hollow-nodes", "0"], async (cluster) => {
      const endpoint = `unix://${containerd.socketPath}`;
      const node = [
        "--container-runtime-endpoint",
        endpoint,
        "--root-dir",
        join(directory, "node"),
      ];
      const alone = ["--port", "0", "--service-proxy", "none", "--pod-network", "none"];
      // Includes those that are measured individually.
      const room = ["--max-pods", String(options.pods + SINGLE_PODS + FIRST_PODS)];
      const access = ["--kubeconfig", cluster.kubeconfig];
      const client = await clientOf(cluster);
      const start = () => startBalsa(["kubelet", ...access, ...node, ...alone, ...room]);
      // So that the scheduler knows the node.
      await (await start()).stop();
      const names = Array.from({ length: FIRST_PODS }, (_, at) => `first-${at}`);
      const waiting = runPods(client, names);
      const started = performance.now();
      const kubelet = await start();
      try {
        await waiting;
        items.push(rowOf(
          `cold start, until ${FIRST_PODS} pods are Running`,
          "ms",
          [performance.now() - started],
        ));
        const alone = (names: readonly string[]) => runAlone(runtime, directory, names);
        items.push(...await measureStarts(client, kubelet.pid, options, alone));
        await removePods(client);
      } finally {
        client.close();
        await kubelet.stop();
      }
    });
    return items;
  } finally {
    runtime.close();
    await containerd.stop();
    await Deno.remove(directory, { recursive: true });
  }
}

/**
 * Starts the same sandboxes and containers as the kubelet, with the same concurrency, and nothing
 * else.
 * @returns milliseconds until all run; they are removed by then
 */
async function runAlone(
  runtime: ContainerRuntime,
  directory: string,
  names: readonly string[],
): Promise<number> {
  const slots = new StartSlots(systemClock);
  const started = performance.now();
  const ids = await Promise.all(
    names.map((name) => startPod(runtime, slots, podOf(name), directory)),
  );
  const millis = performance.now() - started;
  for (const id of ids) {
    await runtime.stopSandbox(id);
    await runtime.removeSandbox(id);
  }
  if (ids.length > 1) await settle();
  return millis;
}

/** @returns the sandbox's id */
async function startPod(
  runtime: ContainerRuntime,
  slots: StartSlots,
  pod: Pod,
  logRoot: string,
): Promise<string> {
  const sandbox = sandboxConfig(pod, {
    attempt: 0,
    cgroupParent: "",
    hostname: pod.metadata.name!,
    ids: null,
    logRoot,
    dnsConfig: { servers: [], searches: [], options: [] },
  });
  const sandboxId = await slots.use("new", () => runtime.runSandbox(sandbox, ""));
  const [spec] = pod.spec.containers;
  const config = containerConfig(pod, spec, {
    attempt: 0,
    envs: [],
    mounts: [],
    command: spec.command ?? [],
    args: [],
    security: { ids: null, seccompRoot: "", image: { id: spec.image!, uid: 0, username: "" } },
    devices: [],
    machineBytes: 0,
  });
  await Deno.mkdir(join(sandbox.logDirectory, spec.name), { recursive: true });
  const request = { sandboxId, config, sandboxConfig: sandbox };
  const id = await slots.use("begun", () => runtime.createContainer(request));
  await slots.use("begun", () => runtime.startContainer(id));
  return sandboxId;
}

function podOf(name: string): Pod {
  const container = { name: "c", image: TEST_IMAGE, command: ["sleep", "2147483647"] };
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name, namespace: "default", uid: crypto.randomUUID() },
    spec: {
      containers: [container],
      automountServiceAccountToken: false,
      terminationGracePeriodSeconds: 1,
    },
  };
}

/** The kubelet's pods and the runtime's own take turns: the machine is as fast for both. */
async function measureStarts(
  client: Client,
  pid: number,
  { idleSeconds, pods: count, rounds }: KubeletBenchOptions,
  runAlone: (names: readonly string[]) => Promise<number>,
): Promise<DataItem[]> {
  const single = { alone: [] as number[], whole: [] as number[] };
  for (let at = 0; at < SINGLE_PODS; at++) {
    single.alone.push(await runAlone([`floor-${at}`]));
    single.whole.push(await runPods(client, [`single-${at}`]));
  }
  const all = { alone: [] as number[], whole: [] as number[] };
  const cpuMillis: number[] = [];
  const rest: DataItem[] = [];
  for (let round = 0; round < rounds; round++) {
    const names = Array.from({ length: count }, (_, at) => `all-${round}-${at}`);
    // Each goes first as often as the other.
    const isAloneFirst = round % 2 === 1;
    if (isAloneFirst) all.alone.push(await runAlone(names));
    const before = cpuSeconds(pid);
    all.whole.push(await runPods(client, names));
    cpuMillis.push((cpuSeconds(pid) - before) * 1000 / count);
    if (round === 0) rest.push(...await measureRest(pid, { count, idleSeconds }));
    await removePods(client, "all-");
    await settle();
    if (!isAloneFirst) all.alone.push(await runAlone(names));
  }
  const ratios = all.whole.map((millis, at) => millis / all.alone[at]);
  return [
    rowOf("one pod, the runtime alone", "ms", single.alone),
    rowOf("one pod, from its creation to Running", "ms", single.whole),
    rowOf(`${count} pods at once, the runtime alone`, "ms", all.alone),
    rowOf(`${count} pods at once, until all are Running`, "ms", all.whole),
    rowOf(`${count} pods at once, beside the runtime alone`, "×", ratios),
    rowOf("the kubelet's processor time for a pod", "ms", cpuMillis),
    ...rest,
  ];
}

/** Lets the kernel remove the networks of deleted pods, which it does in the background. */
function settle(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, SETTLE_MILLIS));
}

async function measureRest(
  pid: number,
  { count, idleSeconds }: { readonly count: number; readonly idleSeconds: number },
): Promise<DataItem[]> {
  await new Promise((resolve) => setTimeout(resolve, idleSeconds * 1000 * SETTLE_SHARE));
  return [
    rowOf(`idle CPU, ${count} pods`, "% of a core", [await cpuShare(pid, idleSeconds) * 100]),
    rowOf(`resident memory, ${count} pods`, "MiB", [residentBytes(pid) / 2 ** 20]),
  ];
}

function rowOf(Name: string, unit: string, samples: readonly number[]): DataItem {
  return { data: summarize(samples), unit, labels: { Name } };
}

/** @returns milliseconds from the first creation until all run */
async function runPods(client: Client, names: readonly string[]): Promise<number> {
  const stream = await client.watch<KubeObject>(podResource, { namespace: "default" });
  const started = performance.now();
  const creations = Promise.all(names.map((name) => client.create(podResource, podOf(name))));
  const waiting = new Set(names);
  for await (const events of stream) {
    for (const { object: { metadata, status } } of events) {
      if (status?.phase === "Running") waiting.delete(metadata.name!);
    }
    if (waiting.size === 0) break;
  }
  await creations;
  return performance.now() - started;
}

async function removePods(client: Client, prefix = ""): Promise<void> {
  const place = { namespace: "default" };
  const listed = async () =>
    (await client.list<KubeObject>(podResource, place)).items
      .flatMap(({ metadata: { name = "" } }) => name.startsWith(prefix) ? [name] : []);
  await Promise.all(
    (await listed()).map((name) =>
      client.delete(podResource, { ...place, name }, { gracePeriodSeconds: 1 })
    ),
  );
  while ((await listed()).length > 0) await new Promise((resolve) => setTimeout(resolve, 100));
}

if (import.meta.main) {
  const { json, ...options } = readFlags("kubelet", {
    "pods": [integer(1, 100), "100", "pods that the node runs"],
    "rounds": [integer(1), "3", "how often all pods are started at once"],
    "idle-seconds": [integer(1), "20", "how long the idle node is measured"],
    "json": JSON_FLAG,
  });
  const items = await benchKubelet(options);
  printTable(items.map(({ data, labels, unit }) => [
    labels.Name,
    `${data.Perc50.toFixed(unit === "×" ? 2 : 1)} ${unit}`,
  ]));
  await writeResult(json, items);
}
