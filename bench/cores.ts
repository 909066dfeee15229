/**
 * Claim: the throughput of writes grows with the cores. Sends the requests of `bench/clients.ts` to
 * Balsa and kube-apiserver on 1, 2, 4, … cores of this machine, and to fixed numbers of workers.
 */
import { boolean, integer } from "../store/base/flags/flag_types.ts";
import { CORES_VARIABLE, WORKERS_VARIABLE } from "../store/base/threads/cores.ts";
import { describeKubernetes, type Kubernetes, testKubernetes } from "./apiserver/kubernetes.ts";
import { buildLoad, FULL, QUICK, runLoad } from "./clients.ts";
import { type ClientScale, type Group, groupsOf } from "./clients/rows.ts";
import { withServer } from "./clients/servers.ts";
import { jsonFlag, onlyFlag, readFlags } from "./flags.ts";
import { coreTables } from "./cores_tables.ts";
import { type DataItem, printTable, summarize, writeResult } from "./result.ts";

const PARTS = [
  { id: "curve", name: "creates per second on 1, 2, 4, … cores, beside kube-apiserver" },
  { id: "workers", name: "rate and CPU time by thread with 0, 1 and 2 workers" },
  { id: "memory", name: "memory of running pods with 1 and 8 workers" },
];

export interface CoreBenchOptions {
  readonly scale: ClientScale;
  readonly samples: number;
  /** Empty = all parts. */
  readonly only: readonly string[];
  readonly peer: Kubernetes;
  readonly say: (line: string) => void;
}

/** One server and its load. */
interface Run {
  readonly labels: DataItem["labels"];
  readonly rows: readonly string[];
  readonly inside: readonly string[];
  readonly connections?: number;
  readonly peer?: Kubernetes;
}

/** @returns the CPUs on which this process can run */
function allowedCpus(): number[] {
  const list = /^Cpus_allowed_list:\s*(.+)$/m.exec(Deno.readTextFileSync("/proc/self/status"))![1];
  return list.split(",").flatMap((range) => {
    const [first, last = first] = range.split("-").map(Number);
    return Array.from({ length: last - first + 1 }, (_, at) => first + at);
  });
}

async function curveRuns(peer: Kubernetes): Promise<Run[]> {
  const cpus = allowedCpus();
  const counts = [];
  for (let count = 1; count < cpus.length; count *= 2) counts.push(count);
  const sides = [["Balsa", undefined], [await describeKubernetes(peer), peer]] as const;
  return [...counts, cpus.length].flatMap((count) =>
    sides.map(([Server, peer]) => ({
      labels: { Part: "curve", Server, Cpus: String(count) },
      rows: ["create"],
      inside: ["taskset", "--cpu-list", cpus.slice(0, count).join()],
      peer,
    }))
  );
}

/** Without other threads, so that only the workers differ. */
function workerRun(Part: string, workers: number, connections: number, ...rows: string[]): Run {
  return {
    labels: { Part, Workers: String(workers), Connections: String(connections) },
    inside: ["env", `${CORES_VARIABLE}=1`, `${WORKERS_VARIABLE}=${workers}`],
    ...{ connections, rows },
  };
}

function groupOf({ connections, inside, rows }: Run, scale: ClientScale): Group {
  const group = groupsOf(scale).find((it) => it.rows.some(({ id }) => id === rows[0]))!;
  const sizes = { ...group.sizes, halfLoad: 0, oneClient: 0 };
  return { connections, inside, sizes, rows: group.rows.filter(({ id }) => rows.includes(id)) };
}

/** Errors: rejects if a request fails. */
export async function benchCores(options: CoreBenchOptions): Promise<DataItem[]> {
  const { only, samples, say, scale } = options;
  const program = await buildLoad(scale === QUICK);
  const runs = [
    ...await curveRuns(options.peer),
    ...[0, 1, 2].map((workers) => workerRun("workers", workers, 4, "create", "bind", "status")),
    ...[1, 2].map((workers) => workerRun("workers", workers, 1, "create")),
    ...[1, 8].map((workers) => workerRun("memory", workers, 4, "memory")),
  ].filter(({ labels }) => only.length === 0 || only.includes(labels.Part));
  const found = runs.map((): Awaited<ReturnType<typeof runLoad>> => []);
  for (let sample = 0; sample < samples; sample++) {
    for (const [at, run] of runs.entries()) {
      // Memory varies little, and takes longest.
      if (run.labels.Part === "memory" && sample > 0) continue;
      say(Object.entries(run.labels).map((label) => label.join(": ")).join(", "));
      const group = groupOf(run, scale);
      found[at].push(...await withServer(group, run.peer, (it) => runLoad(program, group, it)));
    }
  }
  return runs.flatMap((run, at) =>
    groupOf(run, scale).rows.map(({ id, name, unit = "requests/s" }) => {
      const all = found[at].filter((it) => it.id === id).map(({ data }) => data);
      const median = (key: string) => [key, summarize(all.map((data) => data[key])).Perc50];
      const data = Object.fromEntries(Object.keys(all[0]).map(median));
      return { data, unit, labels: { Name: name, ...run.labels } };
    })
  );
}

if (import.meta.main) {
  const { json, only, quick, samples, ...sizes } = readFlags("cores", {
    "only": onlyFlag(PARTS),
    "samples": [integer(1), "3", "times that each rate is measured; the median counts"],
    "warm-up": [integer(1), "3000", "requests of each row before the measurement"],
    "requests": [integer(1), "4000", "requests of each row"],
    "quick": [boolean, "false", "use the smallest sizes instead, which show that the bench works"],
    "json": jsonFlag("cores"),
  }, PARTS);
  const scale = quick ? QUICK : { ...FULL, ...sizes };
  const items = await benchCores({
    only,
    samples,
    scale,
    peer: testKubernetes(),
    say: console.log,
  });
  for (const table of coreTables(items)) {
    console.log();
    printTable(table);
  }
  if (json !== null || only.length === 0 && !quick) {
    console.log(`written to ${await writeResult("cores", items, json ?? undefined)}`);
  }
}
