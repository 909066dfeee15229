/**
 * Claim: the API server handles more small, equal JSON requests than kube-apiserver with etcd does.
 * That is its best case; `bench/apiserver/clients.ts` has the requests of real clients. Writes a table and
 * bench/results/apiserver.json: throughput, CPU time, latency, memory, ratios. `balsa up` runs in
 * its own process, with HTTPS, HTTP/2, a bearer token and a durable store. With a peer, the two
 * servers alternate within one run.
 */
import { dirname, join } from "node:path";
import { freePort } from "../../../tests/free_port.ts";
import { makeDataDir, startCluster } from "../../../tests/system/cluster.ts";
import { requireTool } from "../../../tests/system/tools.ts";
import { type Kubernetes, withKubernetes } from "../../../tests/system/peer_kubernetes.ts";
import { describeKubernetes } from "../../harness/peer_name.ts";
import { readKubeconfig, withKubeconfig } from "./peer.ts";
import {
  API_ROWS,
  type ApiRow,
  type ApiScale,
  clean,
  type Measured,
  prepare,
  type Side,
} from "./rows.ts";
import { boolean, file, integer } from "../../../store/base/flags/flag_types.ts";
import { JSON_FLAG, onlyFlag, readFlags } from "../../harness/flags.ts";
import { residentBytes } from "../../harness/process_usage.ts";
import { type DataItem, printTable, summarize, writeResult } from "../../harness/result.ts";
import { hollowNodes } from "../../harness/hollow_nodes.ts";

export const FULL: ApiScale = {
  seconds: 5,
  listed: 12_000,
  watches: 1_000,
  connections: 200,
  nodes: 5_000,
  crowd: 100_000,
};
/** Small enough for a test that keeps the bench from rotting. */
export const QUICK: ApiScale = {
  seconds: 1,
  listed: 500,
  watches: 20,
  connections: 8,
  nodes: 50,
  crowd: 1_000,
};
const TOKEN = "bench-token";

export interface ApiBenchOptions {
  readonly scale: ApiScale;
  readonly samples: number;
  readonly only: readonly string[];
  /** Kubeconfig of a cluster to compare with. */
  readonly peerKubeconfig: string | null;
  /** Programs to compare with if there is no such cluster; absent = no comparison. */
  readonly kubernetes?: Kubernetes;
  readonly say: (line: string) => void;
}

/** Runs the rows selected by `only`, or all of them. */
export async function benchApiserver(options: ApiBenchOptions): Promise<DataItem[]> {
  const rows = API_ROWS.filter(({ id }) => options.only.length === 0 || options.only.includes(id));
  if (rows.length === 0) {
    throw new Error(`no such row; rows: ${API_ROWS.map(({ id }) => id).join(" ")}`);
  }
  const items: DataItem[] = [];
  for (const row of rows) {
    const item = await measure(row, options);
    options.say(`${describe(item)} (at least ${row.atLeast})`);
    items.push(item);
  }
  return items;
}

/** `name: 25.0 requests/s, p99 3.1 ms, 120 MB, peer 5.0: 5.00×` */
function describe({ data, labels, unit }: DataItem): string {
  const { Peer, Ratio, LatencyPerc99, ResidentMb, Perc50 } = data;
  return [
    `${labels.Name}: ${Perc50.toFixed(1)} ${unit}`,
    ...(LatencyPerc99 === undefined ? [] : [`p99 ${LatencyPerc99.toFixed(1)} ms`]),
    ...(ResidentMb === undefined ? [] : [`${ResidentMb.toFixed(0)} MB`]),
    ...(Peer === undefined ? [] : [`peer ${Peer.toFixed(1)}: ${Ratio.toFixed(2)}×`]),
  ].join(", ");
}

async function measure(row: ApiRow, options: ApiBenchOptions): Promise<DataItem> {
  const { kubernetes, peerKubeconfig, scale } = options;
  const ours: Sample[] = [];
  const theirs: Sample[] = [];
  const measurePeer = async (side: Side) => void theirs.push(await sampleOf(row, side, scale));
  for (let sample = 0; sample < options.samples; sample++) {
    ours.push(await withOwnSide(row, scale));
    if (row.ownOnly) continue;
    if (peerKubeconfig !== null) await withKubeconfig(peerKubeconfig, measurePeer);
    else if (kubernetes !== undefined) await withKubernetes(kubernetes, measurePeer);
  }
  const data = { ...summarize(ours.map(({ value }) => value)), ...detailsOf(ours) };
  const labels = { Name: row.name };
  if (theirs.length === 0) return { data, unit: row.unit, labels };
  const Peer = summarize(theirs.map(({ value }) => value)).Perc50;
  const Ratio = row.lessIsBetter ? Peer / data.Perc50 : data.Perc50 / Peer;
  const name = peerKubeconfig === null ? await describeKubernetes(kubernetes!) : "peer";
  return {
    data: { ...data, Peer, Ratio, ...detailsOf(theirs, "Peer") },
    unit: row.unit,
    labels: { ...labels, Peer: name },
  };
}

/** One run of one row on one side. */
interface Sample extends Measured {
  /** Of the server and its store afterwards, if the bench has started them. */
  readonly residentMb?: number;
}

async function sampleOf(row: ApiRow, side: Side, scale: ApiScale): Promise<Sample> {
  await prepare(side);
  const measured = await row.measure(side, scale);
  if (side.pids.length > 0) {
    const residentMb = side.pids.reduce((sum, pid) => sum + residentBytes(pid), 0) / 1e6;
    return { ...measured, residentMb };
  }
  // Another cluster still exists for the next sample.
  await clean(side);
  return measured;
}

/** Further results of a row: where each is in a sample, and which of the samples counts. */
const DETAILS: Readonly<
  Record<string, readonly [(sample: Sample) => number | undefined, "Perc50" | "Max"]>
> = {
  LatencyPerc99: [({ p99Millis }) => p99Millis, "Max"],
  ResidentMb: [({ residentMb }) => residentMb, "Max"],
  ThreadMicros: [({ threadMicros }) => threadMicros, "Perc50"],
  CpuMicros: [({ cpuMicros }) => cpuMicros, "Perc50"],
  HalfLoadRate: [({ halfLoad }) => halfLoad?.requestsPerSecond, "Perc50"],
  HalfLoadPerc50: [({ halfLoad }) => halfLoad?.p50Millis, "Perc50"],
  HalfLoadPerc99: [({ halfLoad }) => halfLoad?.p99Millis, "Perc50"],
  HalfLoadMax: [({ halfLoad }) => halfLoad?.maxMillis, "Max"],
};

function detailsOf(samples: readonly Sample[], prefix = ""): Record<string, number> {
  const details: Record<string, number> = {};
  for (const [name, [valueOf, counted]] of Object.entries(DETAILS)) {
    const values = samples.flatMap((sample) => valueOf(sample) || []);
    if (values.length > 0) details[prefix + name] = summarize(values)[counted];
  }
  return details;
}

/** CPU time per request at the maximum load, and latency at half of it. */
function costTable(items: readonly DataItem[]): string[][] {
  const names = Object.keys(DETAILS).slice(2);
  const head = ["busiest thread, µs", "all threads, µs", "half load, /s", "p50 ms", "p99", "max"];
  const lines = items.flatMap(({ data, labels }) =>
    ["", "Peer"].filter((side) => `${side}HalfLoadRate` in data).map((side) => [
      side === "" ? labels.Name : "  peer",
      ...names.map((name) => data[side + name]?.toFixed(1) ?? "-"),
    ])
  );
  return lines.length === 0 ? [] : [["what", ...head], ...lines];
}

/** A fresh `balsa up` for one sample. */
async function withOwnSide(row: ApiRow, scale: ApiScale): Promise<Sample> {
  const dataDir = await makeDataDir();
  const tokens = join(dataDir, "tokens.csv");
  await Deno.writeTextFile(tokens, `${TOKEN},bench,1,"system:masters"\n`, { mode: 0o600 });
  const hollow = hollowNodes(row.hollowNodes?.(scale) ?? 0);
  const cluster = await startCluster({
    dataDir,
    port: freePort(),
    flags: [...hollow, "--token-auth-file", tokens],
  });
  try {
    const { server, ca } = await readKubeconfig(cluster.kubeconfig);
    const side = { server, ca, token: TOKEN, pids: [cluster.pid] };
    return await sampleOf(row, side, scale);
  } finally {
    await cluster.stop();
    await Deno.remove(dataDir, { recursive: true });
  }
}

if (import.meta.main) {
  const values = readFlags("apiserver", {
    "only": onlyFlag(API_ROWS),
    "quick": [boolean, "false", "small and short rows, which show that the bench works"],
    "samples": [integer(1), "3", "times that each row is measured; the median counts"],
    "json": JSON_FLAG,
    "peer-kubeconfig": [file, "", "kubeconfig of a cluster to measure instead of a new peer"],
    "kube-apiserver": [file, "", "the peer, beside its kube-scheduler (default: the tests')"],
    "etcd": [file, "", "program of the peer's store (default: the tests' etcd 3.5)"],
    "alone": [boolean, "false", "measures no peer"],
  }, API_ROWS);
  const apiserver = values.kubeApiserver ?? requireTool("kube-apiserver");
  const items = await benchApiserver({
    scale: values.quick ? QUICK : FULL,
    samples: values.samples,
    only: values.only,
    peerKubeconfig: values.peerKubeconfig,
    kubernetes: values.alone ? undefined : {
      apiserver,
      scheduler: join(dirname(apiserver), "kube-scheduler"),
      etcd: values.etcd ?? requireTool("etcd-3.5"),
    },
    say: console.log,
  });
  printTable([
    ["what", "median", "unit", "p99 ms", "MB", "peer", "ratio"],
    ...items.map(({ data, labels, unit }) => [
      ...[labels.Name, data.Perc50.toFixed(1), unit],
      ...[data.LatencyPerc99, data.ResidentMb, data.Peer].map((one) => one?.toFixed(1) ?? "-"),
      data.Ratio?.toFixed(2) ?? "-",
    ]),
  ]);
  const costs = costTable(items);
  if (costs.length > 0) printTable(costs);
  await writeResult(values.json, items);
}
