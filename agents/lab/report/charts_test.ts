/** Tests of the charts: their points, their axes, and the layout of timelines. */
import assert from "node:assert/strict";
import fc from "fast-check";
import { readTraceFiles } from "../../../tests/support/trace_files.ts";
import { POLICIES } from "../simulation/policies/policies.ts";
import { run, type RunResult } from "../simulation/run.ts";
import type { Bar } from "../simulation/engine/timeline.ts";
import { barChart } from "./bar_chart.ts";
import { chartsOf, drawCharts } from "./charts.ts";
import { stack } from "./timeline_chart.ts";

/** One GPU, and pods that all arrive at 0. */
async function queueOf(count: number, seconds = 100): Promise<RunResult> {
  const lines = Array.from({ length: count }, (_, at) => `<p${at}>,1000,1,1,1000,0,${seconds}\n`);
  const workload = await readTraceFiles({
    "openb_node_list.csv": "sn,cpu_milli,memory_mib,gpu,model\nn,8000,100,1,T4\n",
    "openb_pod_list.csv":
      `name,cpu_milli,memory_mib,num_gpu,gpu_milli,creation_time,deletion_time\n${lines.join("")}`,
  });
  const policy = POLICIES.find(({ name }) => name === "first-fit")!;
  return run({ workload, policy, seed: 1, typicalPods: [] });
}

Deno.test("jobs that end get distributions and a timeline", async () => {
  const result = await queueOf(4);
  const [completion, waiting] = chartsOf([result]).map(({ lines }) => lines[0].points);
  assert.deepEqual([25, 26, 100].map((y) => completion[y].x), [100, 200, 400]);
  assert.deepEqual([0, 25, 26].map((y) => waiting[y].x), [1, 1, 100]);
  assert.deepEqual(result.jobs!.timeline!.bars[1], [0, 1, 100, 200, 100, "<p1>"]);
  const charts = drawCharts([result, { ...result, policy: "failed", problem: "it threw" }]);
  assert.deepEqual(
    [...charts.keys()],
    ["cdf_completion", "cdf_waiting", "cdf_slowdown", "timeline_first-fit"],
  );
  assert.equal(charts.get("timeline_first-fit")!.match(/<title>&lt;p\d&gt;</g)!.length, 4);
  assert.doesNotMatch([...charts.values()].join(), /NaN|Infinity|undefined|failed/);
});

Deno.test("distributions begin at 0 %, and show times below a second", async () => {
  const [, waiting] = chartsOf([await queueOf(2, 0.05)]);
  assert.deepEqual([0, 50, 51].map((y) => waiting.lines[0].points[y].x), [0.01, 0.01, 0.05]);
  assert.match(waiting.xTitle, /0 is drawn at 0.01/);
  assert.match(drawCharts([await queueOf(1)]).get("cdf_waiting")!, /"end">0<.*"end">100</s);
});

Deno.test("the timeline of a long run ends where its pods are still complete", async () => {
  const result = await queueOf(1510);
  const { bars, untilSeconds } = result.jobs!.timeline!;
  assert.match(drawCharts([result]).get("timeline_first-fit")!, /hours .*cut at 41.7 of 41.9/);
  assert.deepEqual([bars.length, untilSeconds, bars.at(-1)![3]], [1500, 150_000, 150_000]);
});

Deno.test("pods on one node get their amount of the lane, and never overlap", () => {
  const pod = fc.tuple(fc.integer({ min: 1, max: 8 }), fc.integer({ min: 1, max: 9 }));
  fc.assert(fc.property(fc.array(pod, { maxLength: 30 }), (pods) => {
    const bars: Bar[] = [];
    for (const [now, [amount, duration]] of pods.entries()) {
      const used = bars.reduce((sum, it) => it[3] > now ? sum + it[1] : sum, 0);
      if (used + amount <= 8) bars.push([0, amount, now, now + duration, 0, ""]);
    }
    const cells = stack(bars, 8).flatMap(([[, , from, to], ranges]) =>
      ranges.flatMap(([low, high]) =>
        Array.from({ length: (to - from) * (high - low) }, (_, at) => {
          assert(high <= 8);
          return `${from + at % (to - from)} ${low + Math.floor(at / (to - from))}`;
        })
      )
    );
    assert.equal(new Set(cells).size, bars.reduce((sum, it) => sum + it[1] * (it[3] - it[2]), 0));
  }));
});

Deno.test("charts by demand omit the diagonal, and show the difference of each seed", async () => {
  const base = { ...await queueOf(1), jobs: undefined };
  const runOf = (policy: string, seed: number, most: number) => ({
    ...base,
    policy,
    seed,
    samples: Array.from({ length: 131 }, (_, demandPercent) => ({
      demandPercent,
      allocatedPercent: Math.min(demandPercent, most),
      fragmentedPercent: 0,
    })),
  });
  const [allocated, difference] = chartsOf(
    [runOf("a", 1, 95), runOf("a", 2, 90), runOf("b", 1, 94.5), runOf("b", 2, 89.5)],
  );
  assert.equal(allocated.lines[0].points[0].x, 87);
  assert.deepEqual(difference.lines[1].points.at(-1), { x: 130, y: -0.5, low: -0.5, high: -0.5 });
});

Deno.test("a zoomed comparison separates 95.39 from 95.01", () => {
  const series = [95.39, 95.01].map((mean) => (
    { name: "p", bars: [{ mean, low: mean - 0.06, high: mean + 0.06 }] }
  ));
  const titles = { title: "", xTitle: "", yTitle: "" };
  const svg = barChart({ ...titles, categories: ["w"], series, isZoomed: true });
  const [first, second] = [...svg.matchAll(/cy="([\d.]+)"/g)].map(([, y]) => Number(y));
  assert(second - first > 150, `${first} and ${second}`);
});
