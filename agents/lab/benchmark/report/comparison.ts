/** PURE. Compares schedulers with the first one; the runs of one round are a pair. */
import { differ } from "../../simulation/compare.ts";
import { formatEstimate, MARKS } from "../../simulation/format_table.ts";
import type { Table } from "../../simulation/report/tables.ts";
import { ALPHA, holm } from "../../simulation/significance.ts";
import { type Estimate, estimate, meanOf } from "../../simulation/statistics.ts";
import type { Metric } from "./metrics.ts";
import type { Series } from "./results.ts";

export interface Cell {
  /** null = unknown. */
  readonly estimate: Estimate | null;
  /** Absent = not tested. */
  verdict?: keyof typeof MARKS;
}

export interface ComparedMetric {
  readonly metric: Metric;
  /** One for each scheduler. */
  readonly cells: readonly Cell[];
}

/**
 * The first metric is one family of tests, and all others together are another, as in experiments.
 * @returns the metrics that are known for any scheduler
 */
export function compareSeries(
  all: readonly Series[],
  metrics: readonly Metric[],
): ComparedMetric[] {
  type Test = { readonly cell: Cell; readonly pValue: number; readonly isBetter: boolean };
  const families: Test[][] = [[], []];
  const compared = metrics.map((metric, index) => {
    const values = all.map(({ runs }) => runs.map(metric.of))
      .map((it) => it.includes(null) ? [] : it as number[]);
    const cells = values.map((own, at) => {
      const cell: Cell = { estimate: own.length === 0 ? null : estimate(own) };
      const pairs = Math.min(own.length, values[0].length);
      if (at === 0 || pairs < 2 || metric.better === null) return cell;
      const { estimate: range, pValue } = differ(values[0].slice(0, pairs), own.slice(0, pairs));
      if (range.low === 0 && range.high === 0) return cell;
      const isBetter = range.mean > 0 === (metric.better === "higher");
      families[Math.min(index, 1)].push({ cell, pValue, isBetter });
      return cell;
    });
    return { metric, cells };
  });
  for (const tests of families) {
    holm(tests.map(({ pValue }) => pValue)).forEach((pValue, at) => {
      const { cell, isBetter } = tests[at];
      cell.verdict = pValue > ALPHA ? "same" : isBetter ? "better" : "worse";
    });
  }
  return compared.filter(({ cells }) => cells.some((it) => it.estimate !== null));
}

export function comparisonTable(
  workload: string,
  all: readonly Series[],
  compared: readonly ComparedMetric[],
): Table {
  const repeats = Math.max(...all.map(({ runs }) => runs.length));
  const tests = all.length < 2
    ? ""
    : ` Against ${all[0].label}: better, worse, or n.s. for no significant difference ` +
      "(paired t-tests, Holm's correction, 5 %).";
  return {
    caption: `Workload ${workload}. ` +
      (repeats < 2
        ? "One run, so there are no confidence intervals and no tests."
        : `Means of ${repeats} runs with 95 % confidence intervals.${tests}`),
    head: ["", ...all.map(({ label, failure }) => failure === "" ? label : `${label} (failed)`)],
    rows: compared.map(({ metric, cells }) => [
      metric.title,
      ...cells.map(({ estimate, verdict }) =>
        formatEstimate(estimate) + (verdict === undefined ? "" : ` ${MARKS[verdict]}`)
      ),
    ]),
  };
}

/** @returns null if no requests were counted */
export function requestTable(workload: string, all: readonly Series[]): Table | null {
  const counts = all.flatMap(({ runs }) => runs).flatMap(({ requests }) => requests?.kinds ?? []);
  const kinds = new Set(counts.toSorted((a, b) => b.count - a.count).map(({ kind }) => kind));
  if (kinds.size === 0) return null;
  const cellOf = (kind: string, { runs }: Series) => {
    if (runs.length === 0) return "-";
    const found = runs.map(({ requests }) => requests?.kinds.find((it) => it.kind === kind));
    const mean = (field: "count" | "conflicts") =>
      Math.round(meanOf(found.map((it) => it?.[field] ?? 0)));
    return mean("conflicts") === 0 ? `${mean("count")}` : `${mean("count")} (${mean("conflicts")})`;
  };
  return {
    caption: `Requests per run of ${workload}, with their conflicts in parentheses.`,
    head: ["request", ...all.map(({ label }) => label)],
    rows: [...kinds].map((kind) => [kind, ...all.map((series) => cellOf(kind, series))]),
  };
}
