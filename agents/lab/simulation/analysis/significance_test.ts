/**
 * Tests of p-values, their correction, rankings, and independence from the operating system and
 * CPU.
 */
import assert from "node:assert/strict";
import { readTraceFiles } from "../../../../tests/support/trace_files.ts";
import { compare } from "./compare.ts";
import { FIGURES } from "./figures.ts";
import { POLICIES } from "../policies/policies.ts";
import { SeededRandom } from "../../random.ts";
import { comparisonTable } from "../../report/comparison_table.ts";
import { formatHtml } from "../../report/format_html.ts";
import { tableAsLatex } from "../../report/tables.ts";
import { resample } from "../../workloads/changes/resample.ts";
import { run, type RunResult, typicalPodsIn } from "../run.ts";
import { holm, studentTail } from "./significance.ts";
import { rankingsOf } from "../../experiment/ranking.ts";

Deno.test("p-values match the table of Student's t", () => {
  const table = [
    [12.706, 1, 0.05],
    [9.925, 2, 0.01],
    [2.262, 9, 0.05],
    [4.781, 9, 0.001],
    [1.697, 30, 0.1],
  ];
  for (const [t, degrees, p] of table) {
    assert(Math.abs(studentTail(t, degrees) / p - 1) < 1e-3, `${t}`);
  }
  assert.equal(studentTail(0, 5), 1);
  assert(Math.abs(studentTail(1, 1) - 0.5) < 1e-15);
});

Deno.test("Holm's correction multiplies by the number of remaining tests, and keeps the order", () => {
  assert.deepEqual(holm([0.04, 0.01, 0.75, 0.03125]), [0.09375, 0.04, 0.75, 0.09375]);
});

const TRACE = await readTraceFiles({
  "openb_node_list.csv":
    "sn,cpu_milli,memory_mib,gpu,model\na,9000,99,4,T4\nb,9000,99,2,A10\nc,9000,99,4,A10\n",
  "openb_pod_list.csv": "name,cpu_milli,memory_mib,num_gpu,gpu_milli,gpu_spec\n" +
    "p,500,1,1,300,T4\nq,500,1,1,300,A10\nr,900,1,1,1000,\ns,700,1,1,450,\n",
});

function runOf(name: string, seed: number): RunResult {
  const policy = POLICIES.find((it) => it.name === name)!;
  return run({
    workload: resample(TRACE, 130, seed),
    policy,
    seed,
    typicalPods: typicalPodsIn(TRACE),
  });
}

const UNSCHEDULABLE = FIGURES.find(({ name }) => name === "unschedulable_pods")!;
const BASE = runOf("first-fit", 1);

/** Ten runs of each policy, with these means and some noise. */
function noisyRuns(means: readonly number[], random: SeededRandom): RunResult[] {
  return means.flatMap((mean, at) =>
    Array.from({ length: 10 }, (_, seed) => {
      const noise = (random.below(100) + random.below(100) + random.below(100)) / 100;
      return { ...BASE, policy: `p${at}`, seed, unschedulable: mean + noise };
    })
  );
}

Deno.test("among many equal policies, few tables show a difference", () => {
  const random = new SeededRandom(1);
  const tables = Array.from(
    { length: 100 },
    () =>
      compare(noisyRuns(Array(21).fill(5), random)).figures.flatMap(({ differences }) =>
        differences
      ),
  );
  const corrected = tables.filter((all) => all.some((it) => it!.verdict !== "same")).length;
  const uncorrected = tables.filter((all) => all.some((it) => it!.pValue < 0.05)).length;
  assert(corrected <= 8 && uncorrected > 30, `${corrected} and ${uncorrected} of 100`);
});

Deno.test("a ranking is checked on other workloads; only significant reversals count", () => {
  const random = new SeededRandom(1);
  const means = {
    first: [10, 20, 30],
    same: [1, 5, 9],
    swapped: [10, 30, 20],
    level: [10, 20, 19.7],
  };
  const workloads = Object.entries(means).map(([name, it]) =>
    [name, noisyRuns(it, random)] as const
  );
  const [, same, swapped, level] = rankingsOf(new Map(workloads), UNSCHEDULABLE);
  assert.deepEqual(same, { workload: "same", ranks: [1, 2, 3], tau: 1, reversals: [] });
  assert.deepEqual(
    [swapped.ranks, swapped.tau, swapped.reversals],
    [[1, 3, 2], 1 / 3, [[
      "p2",
      "p1",
    ]]],
  );
  assert.deepEqual([level.ranks, level.reversals], [[1, 3, 2], []]);
});

Deno.test("names stay text in LaTeX", () => {
  const latex = tableAsLatex(
    comparisonTable(compare([{ ...BASE, policy: "\\input{x}_50%\n&$#^~[" }])),
  );
  assert(
    latex.includes(
      "\\textbackslash{}input\\{x\\}\\_50\\% \\&\\$\\#\\textasciicircum{}\\textasciitilde{}{[} &",
    ),
  );
  assert.doesNotMatch(latex, /\\input|[^\\]%/);
});

Deno.test("runs and reports call no function whose result depends on the platform or locale", () => {
  const exact = /^(abs|ceil|clz32|floor|fround|imul|max|min|round|sign|sqrt|trunc|[A-Z\d_]+)$/;
  const functions: [object, string][] = [
    ...Object.getOwnPropertyNames(Math).filter((it) => !exact.test(it)).map((
      it,
    ): [object, string] => [Math, it]),
    [String.prototype, "localeCompare"],
    [Number.prototype, "toLocaleString"],
  ];
  const originals = functions.map(([owner, name]) => Reflect.get(owner, name));
  for (const [owner, name] of functions) {
    Reflect.set(owner, name, () => assert.fail(`${name} was called`));
  }
  try {
    const runs = POLICIES.flatMap(({ name }) => [1, 2].map((seed) => runOf(name, seed)));
    assert.match(formatHtml({ runs, command: "" }), /<svg/);
  } finally {
    functions.forEach(([owner, name], at) => Reflect.set(owner, name, originals[at]));
  }
});
