/** PURE. Comparisons of policies as tables for papers. */
import type { ComparedFigure, Comparison } from "../compare.ts";
import { formatBound, formatEstimate, isTelling, MARKS, nameOf } from "../format_table.ts";
import { SAME_WORKLOAD } from "../format_table.ts";
import type { Table } from "./tables.ts";

/** One row per metric. */
export function comparisonTable(comparison: Comparison, subject = "Metrics by policy."): Table {
  return {
    caption: `${subject} ${legendOf([comparison])}`,
    head: ["metric", ...headsOf([comparison]), "bound"],
    rows: comparison.figures.filter(isTelling).map((it) => [nameOf(it.figure), ...cellsOf(it)]),
  };
}

/** The names of the policies; those that failed in any comparison are marked. */
export function headsOf(comparisons: readonly Comparison[]): string[] {
  return comparisons[0].policies.map((name, at) =>
    comparisons.some(({ problems }) => problems[at] !== "") ? `${name} (failed)` : name
  );
}

/** One per policy, then the bound. */
export function cellsOf({ estimates, differences, bound }: ComparedFigure): string[] {
  const marks = ["", ...differences.map(({ verdict }) => ` ${MARKS[verdict]}`)];
  return [...estimates.map((it, at) => formatEstimate(it) + marks[at]), formatBound(bound)];
}

export function legendOf(comparisons: readonly Comparison[]): string {
  const [{ seeds, policies }] = comparisons;
  return [
    seeds > 1
      ? `Means of ${seeds} seeds with 95 % confidence intervals.`
      : "One seed, so no difference can be significant.",
    ...policies.length < 2 ? [] : [
      `Against ${policies[0]}: + better, - worse, = no significant difference ` +
      "(paired t-tests, Holm's correction, 5 %).",
    ],
    "No policy can be better than the bound.",
    ...seeds < 2 || comparisons.every(({ isSampled }) => isSampled)
      ? []
      : [`Without a demand, ${SAME_WORKLOAD}.`],
  ].join(" ");
}
