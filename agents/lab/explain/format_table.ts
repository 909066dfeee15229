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

/** Number of nodes in the table; JSON contains all. */
const SHOWN_NODES = 20;

function section(title: string, header: string[], rows: readonly string[][]): string[] {
  return rows.length === 0 ? [] : ["", title, ...formatColumns([header, ...rows])];
}

function rest(hidden: number): string[] {
  return hidden > 0 ? [`… and ${hidden} more; --output json shows all`] : [];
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
    ...rest(feasible.length - SHOWN_NODES),
  ];
}

/** Nodes with the same reasons share their lines; the first reason is on the line of their names. */
function refusalLines(refused: readonly NodeAccount[]): string[] {
  const objectionsOf = ({ filters }: NodeAccount) => filters.filter((it) => it.reasons.length > 0);
  const keyOf = (node: NodeAccount) => objectionsOf(node).flatMap((it) => it.reasons).join("\n");
  // The details, such as free amounts, differ by node: few nodes are listed one by one.
  const groups = refused.length <= SHOWN_NODES
    ? refused.map((node) => [node])
    : [...Map.groupBy(refused, keyOf).values()];
  const rows = groups.slice(0, SHOWN_NODES).flatMap(([first, ...others]) => {
    const names = others.length === 0
      ? first.nodeName
      : `${first.nodeName} and ${others.length} more`;
    return objectionsOf(first).map((
      it,
      index,
    ) => [index === 0 ? names : "", it.plugin, objectionOf(it)]);
  });
  return [
    ...section("Filtered out:", ["NODE", "PLUGIN", "REASON"], rows),
    ...rest(groups.slice(SHOWN_NODES).flat().length),
  ];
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
