/** Tests of the figures for papers: curves, warm-ups, classes of jobs, and the report's notes. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { fileOf, runSource, type Settings } from "../../../tests/support/simulated_files.ts";
import { compare } from "../simulation/analysis/compare.ts";
import { metricsOf } from "../simulation/analysis/figures.ts";
import { findPolicySources } from "../simulation/policies/load_policy.ts";
import type { RunResult } from "../simulation/run.ts";
import { comparisonTable } from "./comparison_table.ts";
import { findMetric, loadCurve, parameterCurves } from "./curves.ts";
import { formatHtml } from "./format_html.ts";
import { type LoadResults, writeLoadSweep } from "./load_sweep.ts";
import { lineChart } from "./line_chart.ts";
import { describePolicy, describeProgram, describeWorkload } from "./provenance.ts";
import { filesIn, writeFigures } from "./write_results.ts";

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

const NO_FILES = { json: null, csv: null, html: null, svg: null };

Deno.test("a sweep shows which policy drops jobs, and states its warm-up", async () => {
  const dropper = fileOf("drop.ts", [
    "export default { schedule(c) { for (const j of [...c.pending()]) c.start(j) || c.reject(j); } };",
  ]);
  const jobs = ["arrival,duration,cpus", "0,10,4", "100,10,4", "200,10,4", "300,10,4"];
  const margins = { warmUp: 25 };
  const points: LoadResults[] = [];
  for (const load of [3, 0.5]) {
    const runs = await runsOf(jobs, { load, ...margins, policies: [dropper, "fifo"] });
    points.push({ load, runs, margins, skippedRows: 0, command: "" });
  }
  const directory = await Deno.makeTempDir();
  const metric = findMetric(WAITING, points[0].runs);
  const table = await writeLoadSweep(filesIn(directory, NO_FILES), points, metric);
  const page = await Deno.readTextFile(join(directory, "report.html"));
  await Deno.remove(directory, { recursive: true });
  assert.match(table.rows[0].join("|"), /^3\|0 n\.c\.\|[\d.]+\|0$/);
  assert.match(table.caption, /without the first 25 % of the jobs/);
  assert.match(page, /drop \(omits jobs\)<\/text>[^]*>fifo<\/text>/);
  assert.match(page, />load \(results without the first 25 % of the jobs\)</);
  assert.match(page, /<p>Rejected pods, lower is better/);
});

Deno.test("the axis of a slowdown begins at 1", async () => {
  const [run] = await runsOf(QUEUE, { slowdownBound: 0, by: "tenant" });
  const metric = findMetric("slowdown_mean:a", [run]);
  const svg = lineChart(loadCurve([{ load: 1, comparison: compare([run]) }], metric));
  assert.equal(/text-anchor="end">([^<]+)/.exec(svg)![1], "1");
  assert.match(metric.definition, /^Mean bounded slowdown .* one class/);
});

Deno.test("a report states oracles and free preemptions", async () => {
  const oracle = fileOf("seer.ts", [
    "export default { oracle: true, order: (j) => j.durationMillis };",
  ]);
  const policies = await Promise.all((await findPolicySources([oracle])).map(describePolicy));
  const program = await describeProgram();
  const runs = await runsOf(QUEUE);
  const pageWith = async (costs: object) => {
    const workload = await describeWorkload({
      name: "w",
      demandPercent: null,
      scale: 1,
      skippedRows: 0,
      source: { kind: "manifests", files: [] },
      trace: { nodes: [], pods: [], costs },
    });
    return formatHtml({
      runs,
      command: "",
      provenance: { program, policies, workloads: [workload] },
    });
  };
  const free = await pageWith({ savesOnEviction: true });
  assert.match(free, /Note: policy seer is an oracle[^]*Note: preemptions are free/);
  assert.doesNotMatch(await pageWith({ savesOnEviction: true, restartMillis: 1 }), /are free/);
});

Deno.test("new figures replace earlier ones, but no file of the user", async () => {
  const directory = await Deno.makeTempDir();
  const files = filesIn(directory, NO_FILES);
  const pathOf = (name: string) => join(files.svg!, `${name}.svg`);
  await writeFigures(files, new Map([["by_load", "<svg/>"], ["edited", "<svg/>"]]));
  await Deno.copyFile(pathOf("by_load"), pathOf("copied"));
  const text = await Deno.readTextFile(pathOf("edited"));
  await Deno.writeTextFile(pathOf("edited"), text.replace("<svg", "<svg id='a'"));
  await Deno.writeTextFile(pathOf("own"), "<svg/>\n");
  await writeFigures(files, new Map([["new", "<svg/>"]]));
  const names = [...Deno.readDirSync(files.svg!)].map(({ name }) => name).sort();
  await Deno.remove(directory, { recursive: true });
  assert.deepEqual(names, ["copied.svg", "edited.svg", "new.svg", "own.svg"]);
});
