/** Writes the results of an experiment to files. */
import { join } from "node:path";
import { StartupError } from "../../../machine/startup_error.ts";
import { compare } from "../compare.ts";
import { chartsOf } from "./charts.ts";
import { comparisonTable } from "./comparison_table.ts";
import { formatCsv } from "./format_csv.ts";
import { formatHtml } from "./format_html.ts";
import { lineChart } from "./line_chart.ts";
import type { Results } from "./results.ts";
import { tableAsLatex } from "./tables.ts";

/** Paths; null = no such output. */
export interface ResultFiles {
  readonly json: string | null;
  readonly csv: string | null;
  readonly latex?: string | null;
  readonly html: string | null;
  /** A directory. */
  readonly svg: string | null;
}

/** Errors: rejects with StartupError. */
export async function writeResults(files: ResultFiles, results: Results): Promise<void> {
  const { runs } = results;
  if (files.json !== null) await writeFile("--json", files.json, formatJson(results));
  if (files.csv !== null) await writeFile("--csv", files.csv, formatCsv(runs));
  if (files.latex) {
    await writeFile("--latex", files.latex, tableAsLatex(comparisonTable(compare(runs))));
  }
  if (files.html !== null) {
    await writeFile("--html", files.html, formatHtml(results));
  }
  if (files.svg === null) return;
  for (const chart of chartsOf(runs)) {
    await writeFile("--svg", join(files.svg, `${chart.name}.svg`), lineChart(chart) + "\n");
  }
}

/** `agents/docs/laboratory.md` describes the format. */
function formatJson({ runs, skippedRows, moves, provenance, assumptions = [] }: Results): string {
  const withoutPlacements = runs.map(({ placements: _left, ...run }) => run);
  return JSON.stringify({
    schemaVersion: 1,
    provenance,
    skippedRows,
    ...(assumptions.length > 0 && { assumptions }),
    runs: withoutPlacements,
    comparison: compare(runs).figures.map(({ figure, estimates, differences, bound }) => ({
      figure: figure.name,
      definition: figure.definition,
      better: figure.better,
      bound,
      estimates,
      differences,
    })),
    ...(moves && { moves }),
  }) + "\n";
}

/** Creates its directory, too. Errors: rejects with StartupError. */
export async function writeFile(flag: string, path: string, text: string): Promise<void> {
  try {
    await Deno.mkdir(join(path, ".."), { recursive: true });
    await Deno.writeTextFile(path, text);
  } catch (error) {
    throw new StartupError(`${flag} ${path} can't be written: ${(error as Error).message}`);
  }
}
