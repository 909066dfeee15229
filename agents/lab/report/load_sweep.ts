/** The report of runs at several loads: a table and a curve of one metric, and all runs. */
import { join } from "node:path";
import { compareAll } from "../simulation/analysis/compare.ts";
import type { Figure } from "../simulation/analysis/figures.ts";
import { metricTable } from "./comparison_table.ts";
import { loadCurve } from "./curves.ts";
import { runLines, toCsv } from "./format_csv.ts";
import { warningsAsHtml } from "./format_html.ts";
import { lineChart } from "./line_chart.ts";
import { chart, formatPage, markup, paragraph } from "./page.ts";
import { definitionsAsHtml, provenanceAsHtml } from "./provenance_html.ts";
import type { Results } from "./results.ts";
import { type Table, tableAsHtml, tableAsLatex } from "./tables.ts";
import { jsonOf, type ResultFiles, writeFile } from "./write_results.ts";

export interface LoadResults extends Results {
  readonly load: number;
}

/**
 * The tests of all loads are one family.
 * @returns the table of the metric
 * Errors: rejects with StartupError.
 */
export async function writeLoadSweep(
  files: ResultFiles,
  points: readonly LoadResults[],
  metric: Figure,
): Promise<Table> {
  const comparisons = compareAll(points.map(({ runs }) => runs), [metric]);
  const curve = points.map(({ load }, at) => ({ load, comparison: comparisons[at] }));
  const table = metricTable(
    new Map(curve.map((it) => [String(it.load), it.comparison])),
    metric,
    "load",
  );
  const svg = lineChart(loadCurve(curve, metric));
  if (files.json !== null) {
    const loads = points.map((it) => ({ load: it.load, ...jsonOf(it) }));
    await writeFile("--json", files.json, `${JSON.stringify({ schemaVersion: 1, loads })}\n`);
  }
  if (files.csv !== null) await writeFile("--csv", files.csv, formatRuns(points));
  if (files.latex) await writeFile("--latex", files.latex, tableAsLatex(table));
  if (files.html !== null) {
    await writeFile("--html", files.html, formatHtml(points, metric, table, svg));
  }
  if (files.svg !== null) await writeFile("--svg", join(files.svg, "by_load.svg"), `${svg}\n`);
  return table;
}

function formatRuns(points: readonly LoadResults[]): string {
  const loads = ["load", ...points.flatMap(({ load, runs }) => runs.map(() => load))];
  const lines = runLines(points.flatMap(({ runs }) => runs));
  return toCsv(lines.map((line, at) => [loads[at], ...line]));
}

function formatHtml(
  points: readonly LoadResults[],
  metric: Figure,
  table: Table,
  svg: string,
): string {
  const [{ command, provenance }] = points;
  const assumptions = new Set(points.flatMap(({ assumptions = [] }) => assumptions));
  const workloads = points.flatMap((it) => it.provenance?.workloads ?? []);
  return formatPage("Scheduling policies by load", [
    chart(svg),
    tableAsHtml(table),
    ...[...assumptions].map((text) => paragraph(`Note: ${text}.`)),
    ...warningsAsHtml(points.flatMap(({ runs }) => runs)),
    definitionsAsHtml([metric]),
    ...provenance === undefined ? [] : provenanceAsHtml({ ...provenance, workloads }),
    markup`<h2>To repeat it</h2><code>${command}</code>`,
  ]);
}
