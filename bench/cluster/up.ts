/**
 * Claim: a cluster is ready in under 3 s, runs 1,000 replicas in under 5 s and idles at next to
 * nothing. Writes a table and bench/results/up.json. Measures `balsa up` from outside, over HTTPS,
 * with the real kubectl for the apply. The peer for the start and the memory is only kube-apiserver
 * with etcd.
 */
import { temporaryDirectory } from "../../agents/package/files.ts";
import { deployments } from "../../agents/api/resources.ts";
import { freePort } from "../../tests/free_port.ts";
import {
  balsaBy,
  clientOf,
  Kubectl,
  makeDataDir,
  SOURCES,
  startCluster,
  type StartWay,
  type TestCluster,
} from "../../tests/system/cluster.ts";
import { startTestApi } from "../../tests/system/envtest.ts";
import { boolean, integer } from "../../store/base/flags/flag_types.ts";
import {
  type Kubernetes,
  testKubernetes,
  withKubernetes,
} from "../../tests/system/peer_kubernetes.ts";
import { describeKubernetes } from "../harness/peer_name.ts";
import { JSON_FLAG, readFlags } from "../harness/flags.ts";
import { cpuShare, residentBytes } from "../harness/process_usage.ts";
import { type DataItem, printTable, summarize, writeResult } from "../harness/result.ts";
import { hollowNodes } from "../harness/hollow_nodes.ts";
import { unpackCommit } from "../../tests/system/releases.ts";
import { compareStarts, unpackArchive } from "./up_archive.ts";

/** The last release that started from its sources. */
const EARLIER = "2f0afb1a";
const SETTLE_MILLIS = 5_000;
const READY_ROW = "time to ready, 3 hollow nodes";
const ENVTEST_ROW = "time to a test API, started and polled as by envtest";
const memoryRow = (nodes: number): string => `resident memory, ${nodes} hollow nodes`;

export interface UpBenchOptions {
  readonly idleSeconds: number;
  readonly replicas: number;
  readonly readyRuns: number;
  /** Cluster sizes to measure when idle. */
  readonly idleNodes: readonly number[];
  /** Absent = no comparison. */
  readonly peer?: Kubernetes;
  /** The command that writes envtest's programs; absent = the sources. */
  readonly packed?: StartWay;
}

/** Runs every part and returns the measurements. */
export async function benchUp(options: UpBenchOptions): Promise<DataItem[]> {
  const items = [await timeToReady(options.readyRuns), await applyReplicas(options.replicas)];
  items.push(await testApiRow(options.packed ?? SOURCES, options.readyRuns));
  for (const nodes of options.idleNodes) items.push(...await idle(nodes, options.idleSeconds));
  if (options.peer === undefined) return items;
  const peer = await measurePeer(options.peer, options);
  const name = `only ${await describeKubernetes(options.peer)}`;
  return items.map(({ data, labels, unit }) => {
    const Peer = peer.get(labels.Name);
    if (Peer === undefined) return { data, labels, unit };
    const Ratio = (data.Perc50 ?? data.Average) / Peer;
    return { data: { ...data, Peer, Ratio }, labels: { ...labels, Peer: name }, unit };
  });
}

/** @returns the peer's values by the name of their row */
async function measurePeer(
  peer: Kubernetes,
  { readyRuns, idleSeconds }: UpBenchOptions,
): Promise<ReadonlyMap<string, number>> {
  const samples: number[] = [];
  let bytes = 0;
  for (let run = 1; run <= readyRuns; run++) {
    const started = performance.now();
    await withKubernetes(peer, async ({ pids }) => {
      samples.push(performance.now() - started);
      if (run < readyRuns) return;
      await new Promise((resolve) => setTimeout(resolve, SETTLE_MILLIS + idleSeconds * 1000));
      for (const pid of pids) bytes += residentBytes(pid);
    });
  }
  const testApi = await timeToTestApi(readyRuns, async (assets) => {
    await Deno.symlink(peer.etcd, `${assets}/etcd`);
    await Deno.symlink(peer.apiserver, `${assets}/kube-apiserver`);
  });
  return new Map([
    [READY_ROW, summarize(samples).Perc50],
    [ENVTEST_ROW, testApi.Perc50],
    [memoryRow(3), bytes / 2 ** 20],
  ]);
}

async function testApiRow(way: StartWay, runs: number): Promise<DataItem> {
  const data = await timeToTestApi(runs, (assets) => balsaBy(way, [], ["envtest", assets]));
  return { data, unit: "ms", labels: { Name: ENVTEST_ROW } };
}

/** @param fill writes a directory for KUBEBUILDER_ASSETS */
async function timeToTestApi(runs: number, fill: (assets: string) => Promise<unknown>) {
  const assets = await makeDataDir();
  try {
    await fill(assets);
    const samples: number[] = [];
    for (let i = 0; i < runs; i++) {
      await using api = await startTestApi(assets);
      samples.push(api.startMillis);
    }
    return summarize(samples);
  } finally {
    await Deno.remove(assets, { recursive: true });
  }
}

/** `balsa up` on an empty directory until it reports that it is ready, in ms. */
async function timeToReady(runs: number): Promise<DataItem> {
  const samples: number[] = [];
  for (let i = 0; i < runs; i++) {
    await withCluster(3, async (_, readyMillis) => {
      samples.push(readyMillis);
      await Promise.resolve();
    });
  }
  return {
    data: summarize(samples),
    unit: "ms",
    labels: { Name: READY_ROW },
  };
}

/** kubectl apply of one Deployment on 100 hollow nodes until every replica is ready, in ms. */
async function applyReplicas(replicas: number): Promise<DataItem> {
  let millis = 0;
  await withCluster(100, async (cluster) => {
    const client = await clientOf(cluster);
    const kubectl = new Kubectl("kubectl-1.36", cluster);
    const started = performance.now();
    await kubectl.ok("apply -f -", deploymentOf(replicas));
    const watch = await client.watch(deployments, { namespace: "default" });
    for await (const batch of watch) {
      if (batch.some(({ object }) => object.status?.readyReplicas === replicas)) break;
    }
    millis = performance.now() - started;
    watch.close();
    client.close();
  });
  const Name = `kubectl apply of ${replicas} replicas on 100 hollow nodes, all Running`;
  return { data: summarize([millis]), unit: "ms", labels: { Name } };
}

function deploymentOf(replicas: number): string {
  return JSON.stringify({
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { name: "many" },
    spec: {
      replicas,
      selector: { matchLabels: { app: "many" } },
      template: {
        metadata: { labels: { app: "many" } },
        spec: {
          containers: [{
            name: "c",
            image: "registry.example/c:1",
            resources: { requests: { cpu: "100m", memory: "100Mi" } },
          }],
        },
      },
    },
  });
}

async function idle(nodes: number, seconds: number): Promise<DataItem[]> {
  let share = 0;
  let bytes = 0;
  await withCluster(nodes, async (cluster) => {
    await new Promise((resolve) => setTimeout(resolve, SETTLE_MILLIS));
    share = await cpuShare(cluster.pid, seconds);
    bytes = residentBytes(cluster.pid);
  });
  return [
    {
      data: { Average: share * 100 },
      unit: "% of a core",
      labels: { Name: `idle CPU, ${nodes} hollow nodes` },
    },
    {
      data: { Average: bytes / 2 ** 20 },
      unit: "MiB",
      labels: { Name: memoryRow(nodes) },
    },
  ];
}

async function withCluster(
  nodes: number,
  measure: (cluster: TestCluster, readyMillis: number) => Promise<void>,
): Promise<void> {
  const dataDir = await makeDataDir();
  const started = performance.now();
  const flags = hollowNodes(nodes);
  const cluster = await startCluster({ dataDir, port: freePort(), flags });
  try {
    await measure(cluster, performance.now() - started);
  } finally {
    await cluster.stop();
    await Deno.remove(dataDir, { recursive: true });
  }
}

if (import.meta.main) {
  const values = readFlags("up", {
    "idle-seconds": [
      integer(1),
      "30",
      "seconds over which CPU and memory of an idle cluster count",
    ],
    "replicas": [integer(1), "1000", "pods of the Deployment that is applied"],
    "samples": [integer(1), "5", "starts of each side; the median counts"],
    "alone": [boolean, "false", "measure no peer"],
    "only-archive": [boolean, "false", "measure only the rows of the release archive"],
    "json": JSON_FLAG,
  });
  using directory = temporaryDirectory();
  const packed = await unpackArchive(directory.path);
  const items = values.onlyArchive ? [await testApiRow(packed, values.samples)] : await benchUp({
    packed,
    idleSeconds: values.idleSeconds,
    replicas: values.replicas,
    readyRuns: values.samples,
    idleNodes: [3, 1000],
    peer: values.alone ? undefined : testKubernetes(),
  });
  const earlier = await unpackCommit(EARLIER, directory.path);
  const idleMillis = SETTLE_MILLIS + values.idleSeconds * 1000;
  const sides = { own: packed, earlier, earlierName: EARLIER };
  items.push(...await compareStarts({ ...sides, runs: values.samples, idleMillis }));
  printTable([
    ["what", "median", "peer", "unit"],
    ...items.map(({ data, labels, unit }) => [
      labels.Name,
      (data.Perc50 ?? data.Average).toFixed(1),
      data.Peer?.toFixed(1) ?? "",
      unit,
    ]),
  ]);
  await writeResult(values.json, items);
}
