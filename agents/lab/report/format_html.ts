/** An experiment as one self-contained page: table, charts, and how to repeat it. */
import { compare } from "../simulation/analysis/compare.ts";
import { formatBound, formatEstimate, SAME_WORKLOAD, shownFigures } from "./format_table.ts";
import { marksOf, withoutVerdicts } from "./format_table.ts";
import { formatMoves } from "../simulation/analysis/moved.ts";
import type { RunResult } from "../simulation/run.ts";
import { drawCharts } from "./charts.ts";
import { parameterCurves } from "./curves.ts";
import { lineChart } from "./line_chart.ts";
import { chart, formatPage, type Markup, markup, paragraph, warning } from "./page.ts";
import { advantagesAsHtml, definitionsAsHtml, provenanceAsHtml } from "./provenance_html.ts";
import type { Results } from "./results.ts";
import { tableAsHtml } from "./tables.ts";

function formatMark(mark: string): string | Markup {
  if (mark === "better" || mark === "worse") return markup` <span class="${mark}">${mark}</span>`;
  return mark && ` ${mark}`;
}

/** @returns SVG by file name without extension */
export function chartsFor(
  { runs, metric, margins }: Pick<Results, "runs" | "metric" | "margins">,
): Map<string, string> {
  const curves = metric === undefined ? [] : [...parameterCurves(compare(runs), metric, margins)];
  const drawn = curves.map(([name, curve]) => [`by_${name}`, lineChart(curve)] as const);
  return new Map([...drawn, ...drawCharts(runs)]);
}

/** The notes and warnings of the runs, such as that policies knew the true durations. */
export function warningsAsHtml(runs: readonly RunResult[], prefix = ""): Markup[] {
  const lines = new Set(runs.flatMap(({ warnings = [] }) => warnings));
  return [...lines].map((line) => paragraph(`Note: ${prefix}${line.replace(/^note: /, "")}.`));
}

export function formatHtml(
  { runs, command, metric, margins, provenance, moves = null, assumptions = [] }: Omit<
    Results,
    "skippedRows"
  >,
): string {
  const { policies, problems, seeds, isSampled, figures } = compare(runs);
  const rows = shownFigures(figures).map((compared) => {
    const { figure, estimates, bound } = compared;
    const marks = marksOf(compared, seeds).map(formatMark);
    const cells = estimates.map((value, at) => markup`${formatEstimate(value)}${marks[at]}`);
    return [`${figure.title} ${figure.unit}`, ...cells, formatBound(bound)];
  });
  const [baseline] = policies;
  const legend =
    `Means over ${seeds} seeds with their 95 % range; better or worse than ${baseline}; ` +
    "n.s. = no significant difference (paired t-tests, Holm's correction). " +
    `No policy can be better than the bound.${isSampled ? "" : ` Note: ${SAME_WORKLOAD}.`}`;
  const notes = [...withoutVerdicts([{ figures, seeds }]), ...assumptions];
  return formatPage("Scheduling policies compared", [
    tableAsHtml({ caption: "", head: ["", ...policies, "bound"], rows }),
    ...policies.flatMap((name, at) =>
      problems[at] === "" ? [] : [warning(`Policy ${name} failed: ${problems[at]}`)]
    ),
    seeds > 1 && policies.length > 1 && problems[0] === "" ? paragraph(legend) : null,
    ...notes.map((text) => paragraph(`Note: ${text}.`)),
    ...warningsAsHtml(runs),
    ...provenance === undefined ? [] : advantagesAsHtml(provenance),
    ...chartsFor({ runs, metric, margins }).values().map(chart),
    moves && markup`<h2>Pods that moved</h2><pre>${formatMoves(moves)}</pre>`,
    definitionsAsHtml(figures.map(({ figure }) => figure)),
    ...provenance === undefined ? [] : provenanceAsHtml(provenance),
    markup`<h2>To repeat it</h2><code>${command}</code>`,
  ]);
}
