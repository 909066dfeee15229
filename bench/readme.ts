/**
 * Creates the tables of results in README.md, which has the headlines, and bench/README.md, which
 * has them all: the text between `<!-- bench:NAME -->` markers, from results/NAME.json.
 */
import { join } from "node:path";
import { CASES } from "./scheduler/decisions/cases.ts";
import { formatNumber } from "./harness/format_number.ts";
import { type BenchResult, type DataItem, readResult } from "./harness/result.ts";
import { formatSchedulers } from "./scheduler/schedulers_table.ts";
import { writesTable } from "./apiserver/writes_table.ts";

const ROOT = join(import.meta.dirname!, "..");
export const PAGES = ["README.md", "bench/README.md"] as const;

/** The rows of each result that README.md shows, by name. */
const HEADLINES: readonly (readonly [result: string, row: string, what: string, cpu?: "CPU"])[] = [
  ["up", "time to ready, 3 hollow nodes", "`up`, until the cluster is ready"],
  ["up", "resident memory, 3 hollow nodes", "memory of that whole cluster"],
  ["store_kubernetes", "create a pod", "store: pods of 2 to 10 kB created, over TLS"],
  [
    "store_kubernetes",
    "update a pod, watched with prev_kv",
    "store: those pods updated and watched",
  ],
  ["store_kubernetes", "get a pod", "store: those pods read"],
  ["clients", "create a pod", "API server: pods created with client-go"],
  ["clients", "create a pod", "API server and store: CPU time per such pod", "CPU"],
  ["clients", "patch a pod's status: running", "API server: status patches of kubelets"],
  [
    "charts",
    "pods of 200 charts on 1,000 mixed nodes, scheduler process",
    "scheduler: pods of 200 charts on 1,000 mixed nodes",
  ],
  [
    "charts",
    "pods of 200 charts on 1,000 mixed nodes, scheduler process",
    "scheduler: its CPU time per such pod",
    "CPU",
  ],
];

/** Prefix of the rows of a run that is too small to measure anything. */
export const QUICK_RUN = "Quick run, no result: ";

const MARK = /<!-- bench:([a-z_]+) -->\n[\s\S]*?<!-- \/bench:\1 -->/g;

/** @returns the README with new tables. Errors: throws when a result is missing. */
export function tables(readme: string): string {
  return readme.replace(MARK, (_, name: string) => {
    const table = name === "headlines" ? formatHeadlines() : formatTable(readResult(name));
    return `<!-- bench:${name} -->\n${table}<!-- /bench:${name} -->`;
  });
}

/**
 * Omits the rows of a quick run.
 * @param directory of the results
 * Errors: throws when a result lacks a row.
 */
export function formatHeadlines(directory?: string): string {
  const rows = HEADLINES.flatMap(([result, row, what, cpu]) => {
    const { dataItems } = readResult(result, directory);
    if (dataItems.every(({ labels }) => labels.Name?.startsWith(QUICK_RUN))) return [];
    const found = dataItems.find((item) => item.labels.Name === row);
    if (found === undefined) throw new Error(`${result}.json has no row ${row}`);
    const { labels } = found;
    const { CpuMicros, PeerCpuMicros } = found.data;
    const data: DataItem["data"] = cpu ? { Perc50: CpuMicros, Peer: PeerCpuMicros } : found.data;
    const unit = cpu ? "µs" : found.unit;
    const ours = data.Perc50 ?? data.Average;
    const peer = data.Peer === undefined
      ? ""
      : `${formatNumber(data.Peer)} ${unit} (${labels.Peer})`;
    return `| ${what} | ${formatNumber(ours)} ${unit} | ${peer} |`;
  });
  const { machine } = readResult("up", directory);
  return `| what | Balsa | beside it |\n|---|---|---|\n${rows.join("\n")}\n\n` +
    `Measured on ${machine.cores} cores (${machine.cpu}), ${machine.memoryGib} GiB.\n`;
}

function formatTable(result: BenchResult): string {
  const has = (metric: string) => result.dataItems.some(({ labels }) => labels.Metric === metric);
  if (has("SchedulingThroughput")) return formatScheduling(result);
  if (has("decide")) return formatDecisions(result);
  if (has("GpuAllocated")) return formatSimulation(result);
  const { dataItems } = result;
  if (dataItems.some(({ labels }) => "Scheduler" in labels)) {
    const peer = dataItems.find(({ labels }) => "Peer" in labels)?.labels.Peer;
    return `${formatSchedulers(dataItems)}\n${placeOf(result)}${peer ? ` Peer: ${peer}.` : ""}\n`;
  }
  if (dataItems.some(({ data }) => "Simulated" in data)) return formatVirtualTime(result);
  const isOfClients = ({ data }: DataItem) =>
    ["OneClientPerc50", "RequestedPercent", "Cost"].some((name) => name in data);
  if (dataItems.some(isOfClients)) return formatClients(result);
  if (dataItems.some(({ labels }) => "Grows" in labels)) return formatScaling(result);
  if (dataItems.some(({ labels }) => "Earlier" in labels)) return formatWrites(result);
  const peerName = dataItems.find((item) => item.labels.Peer !== undefined)?.labels.Peer;
  const head = peerName === undefined
    ? "| what | |\n|---|---|"
    : "| what | Balsa | peer | ratio |\n|---|---|---|---|";
  const rows = dataItems.map(({ data, labels, unit }) => {
    const own = data.Perc50 ?? data.Average;
    const value = unit === "×" ? `${own.toFixed(2)}×` : `${formatNumber(own)} ${unit}`;
    const client = clientOf(labels);
    if (peerName === undefined) return `| ${labels.Name}${client} | ${value} |`;
    const other = data.Peer === undefined ? "" : `${formatNumber(data.Peer)} ${unit}`;
    const ratio = data.Ratio === undefined ? "" : `${data.Ratio.toFixed(2)}×`;
    return `| ${labels.Name} | ${value} | ${other} | ${ratio} |`;
  });
  const against = peerName === undefined ? "" : ` Peer: ${peerName}.`;
  return `${head}\n${rows.join("\n")}\n\n${formatCosts(result)}` +
    `${placeOf(result)} ${dataItems[0].labels.Statistic ?? "Medians"}.${against}\n`;
}

/** @returns the table of `bench/lab/virtual_time.ts`, with its head */
export function virtualTimeRows(items: readonly DataItem[]): string[][] {
  const rows = items.map(({ data, labels, unit }) => {
    const spread = (mean: number, least: number, most: number) =>
      `${formatNumber(mean)} ${unit}` +
      (least < most ? ` (${formatNumber(least)} to ${formatNumber(most)})` : "");
    const real = spread(data.Average, data.Min, data.Max);
    if (!("Simulated" in data)) return [labels.Name, real, "", ""];
    const percent = Math.round(1000 * (data.Average / data.Simulated - 1)) / 10;
    const simulated = spread(data.Simulated, data.SimulatedMin, data.SimulatedMax);
    return [labels.Name, real, simulated, `${percent > 0 ? "+" : ""}${percent.toFixed(1)} %`];
  });
  return [["what", "kube-scheduler", "simulate", "difference"], ...rows];
}

function formatVirtualTime(result: BenchResult): string {
  const [head, ...rows] = virtualTimeRows(result.dataItems).map((row) => `| ${row.join(" | ")} |`);
  const { Runs, Seeds } = result.dataItems[0].data;
  return `${head}\n|---|---|---|---|\n${rows.join("\n")}\n\n${placeOf(result)} ` +
    `Means and ranges; runs of kube-scheduler: ${Runs}, seeds of the simulation: ${Seeds}.\n`;
}

/** CPU time at the maximum load, and latency at half of each side's own maximum. */
function formatCosts({ dataItems }: BenchResult): string {
  const rows = dataItems.filter(({ data }) => "HalfLoadRate" in data).map(({ data, labels }) => {
    const cell = (...names: readonly string[]) =>
      names.map((name) => name in data ? formatNumber(data[name]) : "–").join(" / ");
    const latency = (side: string) =>
      cell(`${side}HalfLoadPerc50`, `${side}HalfLoadPerc99`, `${side}HalfLoadMax`);
    return `| ${labels.Name} | ${cell("ThreadMicros", "CpuMicros")} | ${cell("PeerCpuMicros")} ` +
      `| ${latency("")} | ${latency("Peer")} |`;
  });
  const head = "| what | CPU µs: busiest thread / all | peer: all " +
    "| ms at half load: p50 / p99 / max | peer |\n|---|---|---|---|---|";
  return rows.length === 0 ? "" : `${head}\n${rows.join("\n")}\n\n`;
}

/** @returns the tables of `bench/apiserver/clients.ts` that have rows, each with its head */
export function clientTables(items: readonly DataItem[]): string[][][] {
  const table = (head: readonly string[], rows: readonly DataItem[], cells: readonly string[]) => [
    ["what", ...head],
    ...rows.map(({ data, labels }) => {
      const format = (name: string) =>
        !(name in data) ? "–" : formatNumber(data[name]) + (name.endsWith("Ratio") ? "×" : "");
      return [labels.Name, ...cells.map((cell) => cell.replace(/\w+/g, format))];
    }),
  ];
  const requests = items.filter(({ data }) => "OneClientPerc50" in data);
  const charts = items.filter(({ data }) => "RequestedPercent" in data);
  const others = items.filter((item) => !requests.includes(item) && !charts.includes(item));
  const latencies = [
    ["ms at half load: p50 / p99", "HalfLoad"],
    ["at the peer's half load", "SameLoad"],
    ["peer", "PeerHalfLoad"],
    ["ms with one client: p50 / p99", "OneClient"],
    ["peer", "PeerOneClient"],
  ].filter(([, name]) => name !== "SameLoad" || items.some(({ data }) => "SameLoadPerc50" in data));
  return [
    table(
      ["CPU µs", "peer", "CPU ratio", "per second", "peer", "ratio"],
      requests,
      ["CpuMicros", "PeerCpuMicros", "CpuRatio", "Rate", "PeerRate", "Ratio"],
    ),
    table(
      latencies.map(([head]) => head),
      requests,
      latencies.map(([, name]) => `${name}Perc50 / ${name}Perc99`),
    ),
    table(
      ["pods/s", "CPU µs per pod"],
      others.filter(({ data }) => "Rate" in data),
      ["Rate", "CpuMicros"],
    ),
    table(
      ["pods/s", "peer", "ratio", "CPU µs per pod", "peer", "CPU ratio", "MB", "peer"],
      charts,
      ["Rate", "PeerRate", "Ratio", "CpuMicros", "PeerCpuMicros", "CpuRatio"]
        .concat("ResidentMb", "PeerResidentMb"),
    ),
    table(
      ["kB per pod", "its JSON, kB", "whole process, MB"],
      others.filter(({ data }) => "KbPerPod" in data),
      ["KbPerPod", "JsonKb", "ResidentMb"],
    ),
    table(
      ["kB written", "peer", "ratio", "MB resident", "peer"],
      requests.filter(({ data }) => "MembersMb" in data),
      ["WrittenKb", "PeerWrittenKb", "WrittenRatio", "MembersMb", "PeerMembersMb"],
    ),
    table(
      ["Balsa", "peer", "ratio"],
      others.filter(({ data }) => "Cost" in data),
      ["Cost", "Peer", "Ratio"],
    ),
  ].filter((rows) => rows.length > 1);
}

function formatClients(result: BenchResult): string {
  const { Peer } = result.dataItems[0].labels;
  return `${formatTables(clientTables(result.dataItems))}\n${placeOf(result)}` +
    `${Peer === undefined ? "" : ` Peer: ${Peer}.`}\n`;
}

function formatWrites(result: BenchResult): string {
  return `${formatTables([writesTable(result.dataItems)])}\n${placeOf(result)}\n`;
}

/** @param tables each has its head as the first row */
function formatTables(tables: readonly (readonly (readonly string[])[])[]): string {
  const line = (cells: readonly string[]) => `| ${cells.join(" | ")} |\n`;
  return tables.map(([head, ...rows]) => [head, head.map(() => "---"), ...rows].map(line).join(""))
    .join("\n");
}

function clientOf({ Client, ClientThread }: DataItem["labels"]): string {
  if (Client !== "https") return "";
  return ClientThread === "own" ? ", over HTTPS from a thread of its own" : ", over HTTPS";
}

function placeOf({ commit, date, deno, machine, dataItems }: BenchResult): string {
  const where = `${machine.cores} cores (${machine.cpu}), ${machine.memoryGib} GiB, Deno ${deno}`;
  const earlier = [...new Set(dataItems.flatMap(({ labels }) => labels.Commit ?? []))];
  if (earlier.length === 0) return `${where}; commit ${commit}, ${date}.`;
  const rows = dataItems.filter(({ labels }) => !("Commit" in labels));
  return `${where}; commit ${commit}, ${date} (${
    rows.map(({ labels }) => labels.Name).join("; ")
  }), other rows ${earlier.join(" and ")}.`;
}

/** @returns the figure of another metric of the same run, "" when it was not measured */
function besides({ dataItems }: BenchResult, { labels }: DataItem) {
  return (metric: string, show: (data: DataItem["data"]) => string): string => {
    const found = dataItems.find((item) =>
      item.labels.Name === labels.Name && item.labels.Client === labels.Client &&
      item.labels.Metric === metric
    );
    return found === undefined ? "" : show(found.data);
  };
}

/** A throughput is the mean over its run, as in scheduler_perf. */
function formatScheduling(result: BenchResult): string {
  const rows = result.dataItems.filter(({ labels }) => labels.Metric === "SchedulingThroughput")
    .map((item) => {
      const { data, labels } = item;
      const of = besides(result, item);
      const client = clientOf(labels);
      const seconds = [data.Perc50, data.Perc90, data.Perc99].map(formatNumber).join(" / ");
      const attempt = of(
        "SchedulingAttemptDuration",
        ({ Perc50, Perc99 }) => `${formatNumber(Perc50)} / ${formatNumber(Perc99)}`,
      );
      const memory = of("PeakMemory", ({ Average }) => formatNumber(Average));
      const name = `${labels.Name}${client}`;
      const { Average, SlowestSample, FastestSample } = data;
      const spread = SlowestSample === FastestSample
        ? ""
        : ` (${formatNumber(SlowestSample)}–${formatNumber(FastestSample)})`;
      const mean = formatNumber(Average) + spread;
      return `| ${name} | ${mean} | ${seconds} | ${attempt} | ${memory} |`;
    });
  const head = "| workload | pods/s | by second, p50 / p90 / p99 | attempt ms, p50 / p99 " +
    "| MiB |\n|---|---|---|---|---|";
  const { Samples = 1 } = result.dataItems[0].data;
  const runs = Samples === 1 ? "One run" : `The median of ${Samples} runs (slowest–fastest)`;
  return `${head}\n${rows.join("\n")}\n\n${placeOf(result)} ` +
    `${runs}; each figure is the mean up to the last binding.\n`;
}

function formatScaling(result: BenchResult): string {
  const rows = result.dataItems.map(({ data, labels: { Grows, Name, Sizes } }) => {
    const sizes = Sizes.split(",").map((size) => Number(size).toLocaleString("en-US")).join(" / ");
    const costs = [data.Times1, data.Times10, data.Times100].map(formatNumber).join(" | ");
    return `| ${sizes} ${Grows} | ${Name} | ${costs} |`;
  });
  const head = "| cluster | µs of CPU time per | 1× | 10× | 100× |\n|---|---|---|---|---|";
  return `${head}\n${rows.join("\n")}\n\n${placeOf(result)}\n`;
}

function formatDecisions(result: BenchResult): string {
  const commit = result.dataItems.find(({ labels }) => "Against" in labels)?.labels.Against;
  const tableOf = (head: string[], cellsOf: (item: DataItem) => string[] | null): string => {
    const rows = result.dataItems.flatMap((item) => {
      const cells = cellsOf(item);
      if (cells === null) return [];
      const { Perc50, Against } = item.data;
      const earlier = Against ? [formatNumber(Against), `${formatNumber(Against / Perc50)}×`] : [];
      return [[...cells, `${formatNumber(Perc50)} ${item.unit}`, ...earlier]];
    });
    const all = [...head, "now", ...commit === undefined ? [] : [commit, "ratio"]];
    if (rows.length === 0) return "";
    return [all, all.map(() => "---"), ...rows].map((it) => `| ${it.join(" | ")} |\n`).join("");
  };
  const cases = tableOf(["case", ""], ({ labels: { Name, Metric } }) => {
    const what = CASES.find(({ id }) => id === Name)?.name ?? "";
    return Metric === "case" ? [`\`${Name}\``, what] : null;
  });
  const simple = tableOf(["simple pods"], ({ labels: { Name, Metric } }) => {
    if (Metric === "plan" || Metric === "case") return null;
    return [Metric === "decide" ? Name : `${Name}, ${Metric}`];
  });
  return `${cases}\n${simple}\n${placeOf(result)} Medians.\n`;
}

/** Values at the highest demand; the difference is the largest at any demand. */
function formatSimulation(result: BenchResult): string {
  const { dataItems } = result;
  const runs = dataItems.filter(({ labels }) => labels.Metric === "RunTime");
  const rows = runs.map(({ data, labels: { Mix, Policy } }) => {
    const own = dataItems.filter(({ labels }) => labels.Mix === Mix && labels.Policy === Policy);
    const pair = (metric: string) => {
      const { data } = own.findLast(({ labels }) => labels.Metric === metric)!;
      return `${data.Average.toFixed(2)} / ${data.Published.toFixed(2)}`;
    };
    const apart = Math.max(...own.map(({ data }) => data.StandardErrors ?? 0)).toFixed(1);
    const seconds = data.Average.toFixed(2);
    return `| ${Mix} | ${Policy} | ${pair("GpuAllocated")} | ${pair("GpuFragmented")} ` +
      `| ${apart} | ${seconds} |`;
  });
  const large = dataItems.filter(({ labels }) => labels.Metric.startsWith("Large"))
    .map(({ data, unit }) => `${formatNumber(data.Average)} ${unit}`).join(", ");
  const name = dataItems.find(({ labels }) => labels.Metric === "LargeRunTime")?.labels.Name;
  const controllers = dataItems.filter(({ labels }) => labels.Metric === "ControllersRunTime")
    .map(({ data, unit, labels }) => `\n${labels.Name}: ${formatNumber(data.Average)} ${unit}.\n`);
  const head =
    "| mix | policy | GPU allocated %, here / published | fragmented %, here / published " +
    "| standard errors apart | s a run |\n|---|---|---|---|---|---|";
  return `${head}\n${rows.join("\n")}\n\n${name}: ${large}.\n${controllers.join("")}\n${
    placeOf(result)
  }\n`;
}

if (import.meta.main) {
  const paths = PAGES.map((page) => join(ROOT, page));
  for (const path of paths) Deno.writeTextFileSync(path, tables(Deno.readTextFileSync(path)));
  await new Deno.Command(Deno.execPath(), { args: ["fmt", "--quiet", ...paths] }).output();
}
