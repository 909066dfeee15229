/**
 * Claim: the number of pods per second that the scheduler binds through the API server and a
 * durable store. Its rows have the format of kube-scheduler's scheduler_perf; of several samples
 * the median run. Each workload has its own process and heap.
 */
import type { UserInfo } from "../../agents/api/meta.ts";
import { createInProcessClient } from "../../agents/client/in_process.ts";
import { choice, file, integer, name, repeatable } from "../../store/base/flags/flag_types.ts";
import { JSON_FLAG, readFlags } from "../harness/flags.ts";
import { type BenchResult, type DataItem, printTable, writeResult } from "../harness/result.ts";
import { runClients } from "./clients.ts";
import { runClientsThread } from "./clients_thread.ts";
import { NotServed } from "../../agents/lab/benchmark/workloads/object_writer.ts";
import { Meters } from "./meters.ts";
import { medianSample } from "./samples.ts";
import { startServer } from "../../agents/lab/benchmark/cluster.ts";
import { readPerformanceConfig } from "../../agents/lab/benchmark/workloads/performance_config.ts";
import {
  type Selected,
  selectWorkloads,
  type TestCase,
} from "../../agents/lab/benchmark/workloads/workload.ts";
import { TEST_CASES } from "../../agents/lab/benchmark/workloads/cases/mod.ts";

/**
 * How everything talks to the API server: by direct calls in its thread, or over HTTPS on loopback
 * from another thread of the process.
 */
export type ClientKind = "direct" | "https";

/** Exit code for a workload that needs an API that the server does not have. */
const NOT_SERVED_CODE = 2;

/** Runs one workload on a server of its own. */
export async function runWorkload(
  selected: Selected,
  client: ClientKind,
): Promise<readonly DataItem[]> {
  await using stack = new AsyncDisposableStack();
  const directory = await Deno.makeTempDir({ prefix: "balsa-scheduler-perf-" });
  stack.defer(() => Deno.remove(directory, { recursive: true }));
  const { api } = stack.use(await startServer(directory));
  if (client === "https") {
    const items = await runClientsThread(selected, { api, port: await api.listen() });
    return withLabels(items, { Client: client, ClientThread: "own" });
  }
  const clientOf = (user: UserInfo) => createInProcessClient({ port: api.port, user });
  const items = await runClients(selected, clientOf, new Meters());
  return withLabels(items, { Client: client });
}

function withLabels(items: readonly DataItem[], more: DataItem["labels"]): readonly DataItem[] {
  return items.map((item) => ({ ...item, labels: { ...item.labels, ...more } }));
}

/** One selected run. */
interface Run {
  readonly selected: Selected;
  readonly client: ClientKind;
}

/** The source of the workloads. */
interface Source {
  readonly testCases: readonly TestCase[];
  /** Path of upstream's file; null = the built-in workloads. */
  readonly config: string | null;
}

/** Without names, every workload with each of its `benchClients`. */
function chosen(
  { testCases, config }: Source,
  patterns: readonly string[],
  client: ClientKind,
): Run[] {
  if (patterns.length > 0 || config !== null) {
    const wanted = patterns.length > 0 ? patterns : testCases.map(({ name }) => name);
    return wanted.flatMap((pattern) => selectWorkloads(testCases, pattern))
      .map((selected) => ({ selected, client }));
  }
  return TEST_CASES.flatMap(({ name }) => selectWorkloads(TEST_CASES, name))
    .flatMap((selected) =>
      (selected.workload.benchClients ?? []).map((client) => ({ selected, client }))
    );
}

/**
 * Runs one workload in a process of its own.
 * @returns its rows, null if it can't run here
 * Errors: rejects if it fails.
 */
async function runApart(
  { selected: { name }, client }: Run,
  config: string | null,
): Promise<readonly DataItem[] | null> {
  const json = await Deno.makeTempFile({ suffix: ".json" });
  try {
    const { code } = await new Deno.Command(Deno.execPath(), {
      args: ["run", "-A", import.meta.filename!, "--workload", name, "--client", client]
        .concat("--samples", "1", "--json", json, config === null ? [] : ["--config", config]),
      stdin: "null",
    }).spawn().status;
    if (code === NOT_SERVED_CODE) return null;
    if (code !== 0) throw new Error(`${name} failed with exit code ${code}`);
    return (JSON.parse(await Deno.readTextFile(json)) as BenchResult).dataItems;
  } finally {
    await Deno.remove(json);
  }
}

function report(items: readonly DataItem[]): void {
  const find = (row: DataItem, metric: string) =>
    items.find(({ labels: { Name, Client, Metric } }) =>
      Name === row.labels.Name && Client === row.labels.Client && Metric === metric
    )?.data;
  const number = (value = NaN, digits = 0) => Number.isNaN(value) ? "-" : value.toFixed(digits);
  const rows = items.filter(({ labels }) => labels.Metric === "SchedulingThroughput");
  printTable([
    [
      "workload",
      "client",
      "pods/s",
      "p50",
      "p90",
      "p99",
      "attempt p50/p99 ms",
      "stall ms",
      "CPU µs",
      "Mnodes/s/core",
      "MiB",
    ],
    ...rows.map((row) => {
      const { data, labels: { Name, Client } } = row;
      const attempt = find(row, "SchedulingAttemptDuration");
      return [
        Name,
        Client,
        number(data.Average),
        number(data.Perc50),
        number(data.Perc90),
        number(data.Perc99),
        `${number(attempt?.Perc50, 1)}/${number(attempt?.Perc99, 1)}`,
        [find(row, "LongestStall"), find(row, "LongestServerStall")]
          .flatMap((data) => data === undefined ? [] : [number(data.Average)]).join("+"),
        number(find(row, "CpuPerAttempt")?.Average),
        number((find(row, "NodeEvaluationsPerCore")?.Average ?? NaN) / 1e6),
        number(find(row, "PeakMemory")?.Average),
      ];
    }),
  ]);
}

/** Ends the process if the file can't be read. */
async function casesOf(config: string | null): Promise<readonly TestCase[]> {
  if (config === null) return TEST_CASES;
  try {
    const { problems, testCases } = await readPerformanceConfig(config);
    for (const problem of problems) console.error(`left out: ${problem}`);
    return testCases;
  } catch (error) {
    console.error(`bench scheduler: --config ${(error as Error).message}`);
    Deno.exit(1);
  }
}

async function main(): Promise<number> {
  const workloads = TEST_CASES.flatMap(({ name }) => selectWorkloads(TEST_CASES, name))
    .map(({ name }) => ({ id: name, name: "" }));
  const values = readFlags("scheduler", {
    "workload": [
      repeatable(name),
      "",
      "workload, or the beginning of some workloads' names; repeatable (default: one size of most)",
    ],
    "config": [
      file,
      "",
      "run the workloads of this performance-config.yaml of kube-scheduler (default: the same, and " +
      "more, as they are kept here)",
    ],
    "client": [
      choice(["direct", "https"]),
      "direct",
      "how everything talks to the API server: in its thread, or from another over HTTPS",
    ],
    "samples": [integer(1), "3", "times that each workload runs; the median counts"],
    "json": JSON_FLAG,
  }, workloads);
  const { client, config, json, samples } = values;
  const source = { config, testCases: await casesOf(config) };
  const runs = chosen(source, values.workload, client);
  if (runs.length === 0) {
    console.error(
      `bench scheduler: no workload is named ${values.workload.join(", ")} (--help lists them)`,
    );
    return 1;
  }
  try {
    const items = runs.length === 1 && samples === 1
      ? await runWorkload(runs[0].selected, runs[0].client)
      : await runAll(runs, { samples, json, config });
    if (items.length > 0) report(items);
    await writeResult(json, items);
    return 0;
  } catch (error) {
    if (!(error instanceof NotServed)) throw error;
    console.error(`SKIP ${runs[0].selected.name}: ${error.message}`);
    return NOT_SERVED_CODE;
  }
}

/** Every run once, then every run again, so that no row has all its samples in a bad minute. */
async function runAll(
  runs: readonly Run[],
  { samples, json, config }: {
    readonly samples: number;
    readonly json: string | null;
    readonly config: string | null;
  },
): Promise<readonly DataItem[]> {
  const taken = runs.map((): (readonly DataItem[])[] => []);
  const medians = () => taken.flatMap((found) => found.length === 0 ? [] : medianSample(found));
  for (let sample = 1; sample <= samples; sample++) {
    for (const [index, run] of runs.entries()) {
      const items = await runApart(run, config);
      if (items === null) continue;
      taken[index].push(items);
      // A full run takes minutes; an interrupted one keeps its results so far.
      await writeResult(json, medians());
    }
  }
  return medians();
}

if (import.meta.main) Deno.exit(await main());
