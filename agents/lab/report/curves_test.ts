/** Tests of the figures for papers: curves, warm-ups, classes of jobs, and the report's notes. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { fileOf, runSource, type Settings } from "../../../tests/support/simulated_files.ts";
import { compare } from "../simulation/analysis/compare.ts";
import { metricsOf } from "../simulation/analysis/figures.ts";
import type { RunResult } from "../simulation/run.ts";
import { comparisonTable } from "./comparison_table.ts";
import { findMetric, loadCurve, parameterCurves } from "./curves.ts";
import { formatHtml } from "./format_html.ts";
import { type LoadResults, writeLoadSweep } from "./load_sweep.ts";
import { filesIn } from "./write_results.ts";

const NODES = ["sn,cpu_milli,memory_mib", "n,4000,1024"];
const WAITING = "job_waiting_mean_seconds";

function runsOf(jobs: readonly string[], settings: Settings = {}): Promise<RunResult[]> {
  const files = { nodes: fileOf("nodes.csv", NODES), pods: fileOf("jobs.csv", jobs) };
  return runSource({ kind: "tables", ...files }, settings);
}

/** Each job fills the node, so they wait 0, 1, 2 and 3 s. */
const QUEUE = ["arrival,duration,cpus,tenant", "0,1,3,a", "0,1,2.5,b", "0,1,2,a", "0,1,4,b"];

Deno.test("a warm-up and a cool-down are left out of the times, but not of the makespan", async () => {
  const timesOf = async (settings: Settings) => {
    const metrics = metricsOf((await runsOf(QUEUE, settings))[0]);
    return [metrics[WAITING], metrics.waiting_mean_seconds, metrics.makespan_seconds];
  };
  assert.deepEqual(await timesOf({}), [1.5, 1.5, 4]);
  assert.deepEqual(await timesOf({ warmUp: 50 }), [2.5, 2.5, 4]);
  assert.deepEqual(await timesOf({ warmUp: 25, coolDown: 50 }), [1, 1, 4]);
  await assert.rejects(timesOf({ warmUp: 50, coolDown: 50 }), /leave no job/);
});

Deno.test("tenants and sizes have their own means, and the bound of the slowdown can be set", async () => {
  const metricsWith = async (settings: Settings) => metricsOf((await runsOf(QUEUE, settings))[0]);
  const tenants = await metricsWith({ by: "tenant", slowdownBound: 0 });
  assert.deepEqual([tenants[`${WAITING}:a`], tenants[`${WAITING}:b`]], [1, 2]);
  assert.deepEqual([tenants.slowdown_mean, tenants["slowdown_mean:b"]], [2.5, 3]);
  const sizes = await metricsWith({ by: "size" });
  assert.deepEqual([sizes[`${WAITING}:2 CPUs`], sizes[`${WAITING}:3-4 CPUs`]], [2, 4 / 3]);
  assert.equal(sizes.slowdown_mean, 1);
});

Deno.test("several loads give a curve, a table and the lines of all runs", async () => {
  const jobs = ["arrival,duration,cpus", "0,10,4", "100,10,4", "200,10,4"];
  const points: LoadResults[] = [];
  for (const load of [3, 0.5]) {
    points.push({ load, runs: await runsOf(jobs, { load }), skippedRows: 0, command: "" });
  }
  const metric = findMetric(WAITING, points[0].runs);
  const curve = loadCurve(
    points.map(({ load, runs }) => ({ load, comparison: compare(runs) })),
    metric,
  );
  assert.deepEqual(curve.lines[0].points.map(({ x, y }) => [x, y]), [[0.5, 0], [3, 5]]);
  const directory = await Deno.makeTempDir();
  const files = filesIn(directory, { json: null, csv: null, html: null, svg: null });
  const table = await writeLoadSweep(files, points, metric);
  const read = (name: string) => Deno.readTextFileSync(join(directory, name));
  assert.deepEqual(table.rows, [["3", "5", "0"], ["0.5", "0", "0"]]);
  assert.match(read("tables/runs.csv"), /^load,policy,.*\n3,fifo,.*\n0.5,fifo,/);
  assert.match(read("tables/comparison.tex"), /caption\{Waiting of jobs/);
  assert.equal(read("figures/by_load.svg").match(/<circle/g)?.length, 2);
  assert.equal(JSON.parse(read("results.json")).loads[1].load, 0.5);
  await Deno.remove(directory, { recursive: true });
  assert.throws(() => findMetric("gpu_allocated_percent", points[0].runs), /they have cpu_alloc/);
});

Deno.test("the values of a parameter give a curve, beside the policies that lack it", async () => {
  const [all] = await runsOf(QUEUE);
  const [late] = await runsOf(QUEUE, { warmUp: 50 });
  const runs = [
    { ...all, policy: "fifo" },
    { ...late, policy: "mine limit=10 mode=a" },
    { ...all, policy: "mine limit=2 mode=a" },
  ];
  const curves = parameterCurves(compare(runs), findMetric(WAITING, runs));
  assert.deepEqual([...curves.keys()], ["limit"]);
  assert.deepEqual(
    curves.get("limit")!.lines.map(({ name, points }) => [name, points.map(({ x, y }) => [x, y])]),
    [["fifo", [[2, 1.5], [10, 1.5]]], ["mine mode=a", [[2, 1.5], [10, 2.5]]]],
  );
});

Deno.test("a report states that a policy knew the durations, and a paper's table is short", async () => {
  const [fifo, sjf] = await runsOf(QUEUE, { policies: ["fifo", "sjf"] });
  assert.equal(fifo.warnings, undefined);
  assert.match(formatHtml({ runs: [fifo, sjf], command: "" }), /have their true duration/);
  const titles = comparisonTable(compare([fifo, sjf])).rows.map(([title]) => title);
  assert.doesNotMatch(titles.join("\n"), /energy|waiting of jobs, mean|p50/);
  assert(titles.includes("bounded slowdown of jobs, mean"));
});
