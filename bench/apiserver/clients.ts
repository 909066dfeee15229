/**
 * Claim: Balsa needs less CPU time than kube-apiserver with etcd for the requests of real clients.
 * The load is the Go program in `bench/harness/client_go`. Each sample starts new servers, and the sides
 * alternate. Writes tables and bench/results/clients.json.
 */
import { join } from "node:path";
import { boolean, file, integer } from "../../store/base/flags/flag_types.ts";
import { buildGo } from "../../tests/system/go_build.ts";
import { run } from "../../tests/system/cluster.ts";
import { type Kubernetes, testKubernetes, versionOf } from "../../tests/system/peer_kubernetes.ts";
import { describeKubernetes } from "../harness/peer_name.ts";
import { type ClientScale, type Group, groupsOf } from "../harness/client_go/rows.ts";
import { type Target, withServer } from "../harness/client_go/servers.ts";
import { JSON_FLAG, onlyFlag, readFlags } from "../harness/flags.ts";
import { clientTables, QUICK_RUN } from "../readme.ts";
import { type DataItem, printTable, summarize, writeResult } from "../harness/result.ts";

export const FULL: ClientScale = {
  warmUp: 1_000,
  requests: 2_000,
  halfLoad: 500,
  oneClient: 200,
  nodes: 100,
  scheduled: 10_000,
  running: 20_000,
};
/** Small enough for a test. */
export const QUICK: ClientScale = {
  warmUp: 4,
  requests: 12,
  halfLoad: 2,
  oneClient: 2,
  nodes: 3,
  scheduled: 12,
  running: 12,
};

export interface ClientBenchOptions {
  readonly scale: ClientScale;
  readonly samples: number;
  /** Empty = all rows. */
  readonly only: readonly string[];
  /** Absent = no comparison. */
  readonly peer?: Kubernetes;
  readonly say: (line: string) => void;
}

/** One run of one row on one side, as the Go program prints it. */
interface Sample {
  readonly id: string;
  readonly data: DataItem["data"];
}

/** Errors: rejects if a request fails, or if a watch event or a Scheduled Event is missing. */
export function benchClients({ scale, ...options }: ClientBenchOptions): Promise<DataItem[]> {
  return benchGroups(groupsOf(scale), { ...options, isQuick: scale === QUICK });
}

/** Errors: as `benchClients`; rejects if a scheduler violates a constraint. */
export async function benchGroups(
  groups: readonly Group[],
  options: Omit<ClientBenchOptions, "scale"> & { readonly isQuick: boolean },
): Promise<DataItem[]> {
  const { isQuick, only, peer, say } = options;
  const program = await buildLoad(isQuick);
  const items: DataItem[] = [];
  for (const all of groups) {
    const rows = all.rows.filter(({ id }) => only.length === 0 || only.includes(id));
    if (rows.length === 0) continue;
    const group = { ...all, rows };
    const peerName = peer === undefined ? "" : await describePeer(group, peer);
    const measure = (side: Kubernetes | undefined, ofPeer: readonly Sample[]) => {
      say(`${side === undefined ? "Balsa" : peerName}: ${rows.map(({ id }) => id).join(" ")}`);
      return withServer(group, side, (target) => runLoad(program, group, target, ofPeer));
    };
    const [ours, theirs]: Sample[][] = [[], []];
    for (let sample = 0; sample < options.samples; sample++) {
      const ofPeer = peer === undefined || group.ownOnly ? [] : await measure(peer, []);
      theirs.push(...ofPeer);
      ours.push(...await measure(undefined, ofPeer));
    }
    for (const { id, name, unit = "requests/s" } of rows) {
      const data = combine(
        ours.filter((one) => one.id === id),
        theirs.filter((one) => one.id === id),
      );
      const labels = { Name: (isQuick ? QUICK_RUN : "") + name };
      items.push({ data, unit, labels: "Peer" in data ? { ...labels, Peer: peerName } : labels });
      const ratio = "CpuRatio" in data ? `, CPU ratio ${data.CpuRatio.toFixed(1)}` : "";
      say(`  ${labels.Name}: ${data.Perc50.toFixed(0)} ${unit}${ratio}`);
    }
  }
  return items;
}

async function describePeer({ isOfScheduler }: Group, peer: Kubernetes): Promise<string> {
  if (isOfScheduler) return `kube-scheduler ${await versionOf(peer.scheduler)}`;
  return await describeKubernetes(peer);
}

export function buildLoad(isQuick: boolean, name = "bench_clients"): Promise<string> {
  const directory = join(import.meta.dirname!, "../harness/client_go");
  const sources = [...Deno.readDirSync(directory)].filter(({ name }) => name.endsWith(".go"))
    .map(({ name }) => join(directory, name)).sort();
  return buildGo(name, sources, isQuick ? "fast build" : "optimised");
}

/** @param ofPeer its results; latencies are then also measured at half of its rates */
export async function runLoad(
  program: string,
  { rows, sizes }: Group,
  target: Target,
  ofPeer: readonly Sample[] = [],
): Promise<Sample[]> {
  const peerRates = Object.fromEntries(ofPeer.map(({ id, data }) => [id, data.Rate]));
  const { code, stdout, stderr } = await run(program, [
    ...[`-kubeconfig=${target.kubeconfig}`, `-pids=${target.pids}`],
    ...[`-rows=${rows.map(({ id }) => id)}`, `-nodes=${sizes.nodes}`],
    ...[`-warm-up=${sizes.warmUp}`, `-requests=${sizes.requests}`],
    ...[`-half-load=${sizes.halfLoad}`, `-one-client=${sizes.oneClient}`],
    `-peer-rates=${JSON.stringify(peerRates)}`,
  ]);
  if (code !== 0) throw new Error(`the load failed: ${stderr}`);
  return stdout.trim().split("\n").map((line) => JSON.parse(line));
}

/** @returns the medians of both sides; a ratio above 1 is in Balsa's favour */
function combine(ours: readonly Sample[], theirs: readonly Sample[]): DataItem["data"] {
  const data = summarize(ours.map(({ data }) => data.Rate ?? data.KbPerPod));
  for (const [prefix, samples] of [["", ours], ["Peer", theirs]] as const) {
    for (const name of Object.keys(samples[0]?.data ?? {})) {
      data[prefix + name] = summarize(samples.map(({ data }) => data[name])).Perc50;
    }
  }
  if (theirs.length === 0) return data;
  const CpuRatio = data.PeerCpuMicros / data.CpuMicros;
  return { ...data, Peer: data.PeerRate, Ratio: data.Rate / data.PeerRate, CpuRatio };
}

if (import.meta.main) {
  const rows = groupsOf(FULL).flatMap(({ rows }) => rows);
  const size = (name: keyof ClientScale, help: string) =>
    [integer(1), String(FULL[name]), help] as const;
  const values = readFlags("clients", {
    "only": onlyFlag(rows),
    "samples": [integer(1), "1", "times that each row is measured; the median counts"],
    "warm-up": size("warmUp", "requests of each row before the measurement"),
    "requests": size("requests", "requests of each row at the maximum load"),
    "half-load": size(
      "halfLoad",
      "requests of each row at half of that rate, and at half of the peer's",
    ),
    "one-client": size("oneClient", "requests of each row that are sent one at a time"),
    "nodes": size("nodes", "nodes that pods are bound to, each with a watcher"),
    "scheduled": size("scheduled", "pods of the rows that schedule, on half as many nodes"),
    "running": size("running", "pods of the row that measures memory"),
    "quick": [boolean, "false", "use the smallest sizes instead, which show that the bench works"],
    "json": JSON_FLAG,
    "kube-apiserver": [file, "", "program of the peer (default: the tests')"],
    "etcd": [file, "", "program of the peer's store (default: the tests' etcd 3.5)"],
    "alone": [boolean, "false", "measure no peer"],
  }, rows);
  const { warmUp, requests, halfLoad, oneClient, nodes, scheduled, running } = values;
  const scale = { warmUp, requests, halfLoad, oneClient, nodes, scheduled, running };
  const items = await benchClients({
    scale: values.quick ? QUICK : scale,
    samples: values.samples,
    only: values.only,
    peer: values.alone
      ? undefined
      : testKubernetes(values.kubeApiserver ?? undefined, values.etcd ?? undefined),
    say: console.log,
  });
  await writeResult(values.json, items);
  for (const table of clientTables(items)) {
    console.log();
    printTable(table);
  }
}
