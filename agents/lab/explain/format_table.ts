/** An explanation as text for a terminal. */
import type { NodeAccount } from "../../../scheduler/mod.ts";
import { formatColumns } from "../../../store/base/columns.ts";
import { escapeControls } from "../../machine/log.ts";
import type { Explanation } from "./explanation.ts";
import {
  formatScore,
  MEMBER_HEADER,
  memberRows,
  nodesOf,
  objectionOf,
  pluginsOf,
  RELAXATION_HEADER,
  relaxationRows,
  summaryOf,
} from "./explanation.ts";

/** Number of nodes in the table; JSON and HTML contain all. */
const SHOWN_NODES = 20;

function section(title: string, header: string[], rows: readonly string[][]): string[] {
  return rows.length === 0 ? [] : ["", title, ...formatColumns([header, ...rows])];
}

function rest(nodes: readonly NodeAccount[]): string[] {
  if (nodes.length <= SHOWN_NODES) return [];
  return [`… and ${nodes.length - SHOWN_NODES} more; --output json or html shows all`];
}

function scoreLines(feasible: readonly NodeAccount[]): string[] {
  const plugins = pluginsOf(feasible, "scores");
  const rows = feasible.slice(0, SHOWN_NODES).map(({ nodeName, total, scores }) => [
    nodeName,
    `${total}`,
    ...scores.map((score) => `${formatScore(score)} = ${score.weighted}`),
  ]);
  const header = ["NODE", "TOTAL", ...plugins];
  return [
    ...section("Scores: raw -> normalised x weight = weighted", header, rows),
    ...rest(feasible),
  ];
}

/** The first reason is on the line of the node's name, others follow below. */
function refusalLines(refused: readonly NodeAccount[]): string[] {
  const rows = refused.slice(0, SHOWN_NODES).flatMap((node) =>
    node.filters.filter(({ reasons }) => reasons.length > 0).map((filter, index) => [
      index === 0 ? node.nodeName : "",
      filter.plugin,
      objectionOf(filter),
    ])
  );
  return [...section("Filtered out:", ["NODE", "PLUGIN", "REASON"], rows), ...rest(refused)];
}

/** @returns text with a final line break. */
export function formatTable(explanation: Explanation): string {
  const { namespace, name, schedulerName, revision, account, context } = explanation;
  const lines = [
    `Pod ${namespace}/${name}, ${schedulerName}, revision ${revision}`,
    ...summaryOf(explanation),
    ...section("What would make it fit:", RELAXATION_HEADER, relaxationRows(account)),
    ...section("The pod group, if it were scheduled now:", MEMBER_HEADER, memberRows(context)),
    ...scoreLines(account.nodes.filter((node) => node.feasible)),
    ...refusalLines(nodesOf(explanation).filter((node) => !node.feasible)),
  ];
  return `${lines.map(escapeControls).join("\n")}\n`;
}
