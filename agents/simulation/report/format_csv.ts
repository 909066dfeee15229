/** Results as CSV, with all digits. */
import type { Comparison } from "../compare.ts";
import { FIGURES, problemOf } from "../figures.ts";
import type { RunResult } from "../run.ts";

export type CsvLine = readonly (string | number)[];

/** One line per run, one column per metric. */
export function formatCsv(runs: readonly RunResult[]): string {
  return toCsv([RUN_COLUMNS, ...runs.map(runLine)]);
}

export const RUN_COLUMNS = [
  "policy",
  "seed",
  "pods",
  ...FIGURES.map(({ name }) => name),
  "problem",
];

export function runLine(run: RunResult): CsvLine {
  const { policy, seed, pods } = run;
  return [policy, seed, pods, ...FIGURES.map(({ of }) => of(run) ?? ""), problemOf(run)];
}

export const COMPARISON_COLUMNS = [
  ...["metric", "policy", "mean", "low", "high", "bound", "difference", "difference_low"],
  ...["difference_high", "gap_closed_percent", "effect", "p", "adjusted_p", "verdict", "problem"],
];

/** One line per metric and policy. */
export function comparisonLines({ figures, policies, problems }: Comparison): CsvLine[] {
  return figures.flatMap(({ figure, estimates, differences, bound }) =>
    estimates.map(({ mean, low, high }, at): CsvLine => {
      const start = [figure.name, policies[at], mean, low, high, bound ?? ""];
      if (at === 0) return [...start, ...Array(8).fill(""), problems[at]];
      const { estimate, effect, pValue, adjustedPValue, verdict } = differences[at - 1];
      const gap = bound === null ? 0 : bound - estimates[0].mean;
      const closed = Math.abs(gap) < 1e-9 ? "" : 100 * estimate.mean / gap;
      const test = [effect ?? "", pValue, adjustedPValue, verdict];
      return [...start, estimate.mean, estimate.low, estimate.high, closed, ...test, problems[at]];
    })
  );
}

export function toCsv(lines: readonly CsvLine[]): string {
  return lines.map((line) => `${line.map(formatField).join(",")}\n`).join("");
}

function formatField(value: string | number): string {
  if (typeof value === "number") return String(value);
  // Spreadsheets evaluate text that begins like a formula; an apostrophe before it prevents that.
  const text = /^[=+\-@\t\r]/.test(value) ? `'${value}` : value;
  return /[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
