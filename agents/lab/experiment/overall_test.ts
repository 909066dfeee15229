/** Tests of the means over workloads. */
import assert from "node:assert/strict";
import { FIGURES } from "../simulation/analysis/figures.ts";
import { estimate } from "../statistics.ts";
import { overallTable } from "./overall.ts";

Deno.test("each policy has a mean over the workloads, and a geometric mean of its ratios", () => {
  const workloads = [[10, 5, 0, null], [800, 100, 6, 1]].map((values) => ({
    figure: FIGURES[0],
    differences: [],
    omitsMore: [],
    bound: null,
    estimates: values.map((value) => value === null ? null : estimate([value])),
  }));
  assert.deepEqual(overallTable(workloads, [..."abcd"]).rows, [
    ["mean", "405", "52.50", "3", "-"],
    ["ratio to a, geometric mean", "1.000", "0.250", "-", "-"],
  ]);
});
