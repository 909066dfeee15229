/**
 * Claim: the store needs less CPU time than etcd for the requests of kube-apiserver, over mutual TLS
 * and with fsync. Each sample starts a new member, and the sides alternate. Writes tables and
 * bench/results/store_kubernetes.json.
 */
import { cpuUsage } from "node:process";
import { boolean, file, integer } from "../store/base/flags/flag_types.ts";
import { type CertificateFiles, writeCertificates } from "../tests/system/store/certificates.ts";
import { requireTool } from "../tests/system/tools.ts";
import { jsonFlag, onlyFlag, readFlags } from "./flags.ts";
import { clientTables, QUICK_RUN } from "./readme.ts";
import { type DataItem, printTable, summarize, writeResult } from "./result.ts";
import { CpuMeter } from "./store_cpu.ts";
import { Calls, CONNECTIONS, type Endpoint, type Requests } from "./store_kubernetes_calls.ts";
import { PAGE_KEYS, Pods, PodWatch } from "./store_kubernetes_pods.ts";
import { pause } from "./store_requests.ts";
import { balsaSide, etcdSide, etcdVersion, Servers, type Side } from "./store_servers.ts";

/** Requests of a row: before the measurement, at the maximum load, at half of it, one at a time. */
export type Phases = readonly [warmUp: number, most: number, half: number, oneClient: number];

const FULL: Phases = [3_000, 16_000, 5_000, 1_000];
/** Small enough for a test. */
export const QUICK: Phases = [100, 400, 100, 20];

interface Row {
  readonly id: string;
  readonly name: string;
  readonly requestsOf: (pods: Pods) => Requests;
  /** Factor for the number of requests, of a row that only reads. */
  readonly repeats?: number;
  /** Calls in progress per connection; default 32. */
  readonly inProgress?: number;
  readonly isWatched?: boolean;
}

/** In the order in which they run; the first creates the keys of the others. */
const ROWS: readonly Row[] = [
  { id: "create", name: "create a pod", requestsOf: (pods) => pods.create() },
  { id: "get", name: "get a pod", requestsOf: (pods) => pods.get(), repeats: 1.5 },
  {
    id: "list",
    name: `list a page of ${PAGE_KEYS} pods`,
    requestsOf: (pods) => pods.list(),
    repeats: 0.008,
    inProgress: 1,
  },
  { id: "update", name: "update a pod", requestsOf: (pods) => pods.update() },
  {
    id: "update-watched",
    name: "update a pod, watched with prev_kv",
    requestsOf: (pods) => pods.update(),
    isWatched: true,
  },
  {
    id: "delete-watched",
    name: "delete a pod, watched with prev_kv",
    requestsOf: (pods) => pods.delete(),
    isWatched: true,
  },
];

/** If the load generator's thread is busier than this, it can limit the rate. */
const BUSY_SHARE = 0.9;

export interface KubernetesBenchOptions {
  readonly phases: Phases;
  readonly samples: number;
  /** Balsa, and optionally its peer. */
  readonly sides: readonly Side[];
  /** Empty = all rows. */
  readonly only: readonly string[];
  readonly say: (line: string) => void;
}

type Sample = DataItem["data"];

/** Errors: rejects if a request fails, or if a watch event is missing. */
export async function benchStoreKubernetes(options: KubernetesBenchOptions): Promise<DataItem[]> {
  const { only, phases, sides, say } = options;
  const isChosen = ({ id }: Row) => only.length === 0 || only.includes(id);
  const rows = ROWS.filter((row, i) => i === 0 || isChosen(row));
  await using stack = new AsyncDisposableStack();
  const directory = await Deno.makeTempDir({ prefix: "balsa-bench-" });
  stack.defer(() => Deno.remove(directory, { recursive: true }));
  const files = await writeCertificates(directory);
  const found = sides.map((): Sample[][] => []);
  for (let sample = 1; sample <= options.samples; sample++) {
    for (const [i, side] of sides.entries()) {
      say(`${side.name}: sample ${sample} of ${options.samples}`);
      found[i].push(await measureSide(side, { files, rows, phases }));
    }
  }
  const peer = sides.length > 1 ? { Peer: await etcdVersion(sides[1].command[0]) } : undefined;
  return rows.flatMap((row, at) => {
    if (!isChosen(row)) return [];
    const [ours, theirs = []] = found.map((samples) => samples.map((sample) => sample[at]));
    const data = combine(ours, theirs);
    const busy = `${Math.round(data.LoadBusy * 100)} %`;
    const warning = data.LoadBusy > BUSY_SHARE ? ", and might have limited the rate" : "";
    say(`${row.name}: with Balsa the load generator used ${busy} of a core${warning}`);
    const Name = (phases === QUICK ? QUICK_RUN : "") + row.name;
    return [{ data, unit: "requests/s", labels: { Name, ...peer } }];
  });
}

/** @returns a sample per row */
async function measureSide(
  side: Side,
  { files, rows, phases }: { files: CertificateFiles; rows: readonly Row[]; phases: Phases },
): Promise<Sample[]> {
  const [ca, cert, key] = [files.ca, files.cert, files.key].map(Deno.readTextFileSync);
  const servers = await Servers.start(side, { tls: files, flags: ["--client-cert-auth"] });
  try {
    const endpoint = { port: servers.tlsPort, tls: { ca, cert, key } };
    const pods = new Pods(phases.reduce((sum, count) => sum + count));
    const samples: Sample[] = [];
    for (const row of rows) {
      samples.push(await measureRow(row, { servers, endpoint, pods, phases }));
    }
    return samples;
  } finally {
    await servers.stop();
  }
}

async function measureRow(
  { requestsOf, repeats = 1, inProgress = 32, isWatched }: Row,
  parts: { servers: Servers; endpoint: Endpoint; pods: Pods; phases: Phases },
): Promise<Sample> {
  const { servers, endpoint, pods, phases } = parts;
  const [warmUp, most, half, oneClient] = phases.map((count) =>
    Math.max(20, Math.round(count * repeats))
  );
  using watch = isWatched ? await PodWatch.start(endpoint) : null;
  using calls = await Calls.open(endpoint, requestsOf(pods));
  const run: Calls["run"] = async (count, pace) => {
    const latencies = await calls.run(count, pace);
    await watch?.received(calls.sent);
    return latencies;
  };
  await run(warmUp, { connections: CONNECTIONS, inProgress });
  await untilIdle(servers);
  const [meter, own, started] = [new CpuMeter(servers), cpuUsage(), performance.now()];
  await run(most, { connections: CONNECTIONS, inProgress });
  const [micros, { user, system }] = [(performance.now() - started) * 1000, cpuUsage(own)];
  await untilIdle(servers);
  const [ThreadMicros, CpuMicros] = meter.per(most);
  const Rate = most / micros * 1e6;
  return {
    ...{ Rate, ThreadMicros, CpuMicros, LoadBusy: (user + system) / micros },
    ...percentiles("HalfLoad", await run(half, { perSecond: Rate / 2 })),
    ...percentiles("OneClient", await run(oneClient, { connections: 1, inProgress: 1 })),
  };
}

/** Waits until the member uses less than a fifth of a core: a snapshot counts for its writes. */
async function untilIdle(servers: Servers): Promise<void> {
  const millis = 120;
  for (let tries = 0; tries < 100; tries++) {
    const meter = new CpuMeter(servers);
    await pause(millis);
    if (meter.per(1)[1] < millis * 1000 / 5) return;
  }
}

function percentiles(name: string, latencies: readonly number[]): Sample {
  const { Perc50, Perc99 } = summarize(latencies);
  return { [`${name}Perc50`]: Perc50, [`${name}Perc99`]: Perc99 };
}

/** @returns the medians of both sides; a ratio above 1 is in Balsa's favour */
function combine(ours: readonly Sample[], theirs: readonly Sample[]): Sample {
  const data = summarize(ours.map(({ Rate }) => Rate));
  for (const [prefix, samples] of [["", ours], ["Peer", theirs]] as const) {
    for (const name of Object.keys(samples[0] ?? {})) {
      data[prefix + name] = summarize(samples.map((sample) => sample[name])).Perc50;
    }
  }
  if (theirs.length === 0) return data;
  const CpuRatio = data.PeerCpuMicros / data.CpuMicros;
  return { ...data, Peer: data.PeerRate, Ratio: data.Rate / data.PeerRate, CpuRatio };
}

if (import.meta.main) {
  const values = readFlags("store_kubernetes", {
    "peer": [file, "", "etcd program, 3.5.8 or later (default: the tests' etcd 3.5)"],
    "alone": [boolean, "false", "measure no peer"],
    "only": onlyFlag(ROWS),
    "quick": [boolean, "false", "small rows, which show that the bench works"],
    "samples": [integer(1), "3", "times that each row is measured; the median counts"],
    "json": jsonFlag("store_kubernetes"),
  }, ROWS);
  const { only, quick, samples } = values;
  const peers = values.alone ? [] : [etcdSide(values.peer ?? requireTool("etcd-3.5"))];
  const [phases, sides] = [quick ? QUICK : FULL, [balsaSide(), ...peers]];
  const items = await benchStoreKubernetes({ phases, samples, sides, only, say: console.log });
  for (const table of clientTables(items)) {
    console.log();
    printTable(table);
  }
  // A part of the rows, or small ones, do not replace the whole result unless a file is named.
  if (values.json !== null || (only.length === 0 && !quick && !values.alone)) {
    const path = await writeResult("store_kubernetes", items, values.json ?? undefined);
    console.log(`written to ${path}`);
  }
}
