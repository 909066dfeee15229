/** PURE. The report of `balsa advise nodes`. */
import { shellWord } from "../../api/text/shell_word.ts";
import { counted, listed, section } from "../fork/format_report.ts";
import type { Origin } from "../fork/image.ts";
import type { Move, NodesAdvice, Report } from "../fork/reports.ts";
import { unreadOf, withoutBudgets } from "./caveats.ts";
import { HOURS_PER_MONTH } from "./prices.ts";

const ESTIMATE =
  "This is an estimate: the scheduler has placed copies of the running pods, and no " +
  "drain was performed. Repeat without --estimate before you follow the steps.";

/** @param examples number of nodes with the example prices */
export function reportNodes(
  advice: Omit<NodesAdvice, "report">,
  origin: Origin,
  examples: number,
): Report {
  const { removals, steps, keep, currency, costPerMonth, savingsPerMonth } = advice;
  const removable = removals.filter(({ isRemovable }) => isRemovable);
  const money = (amount: number) => `${amount.toFixed(2)} ${currency}`;
  const unread = unreadOf(origin);
  const warning = `Incomplete: ${unread.join(", ")} could not be read, and can prevent ` +
    "removals. Repeat with permission to list them before you follow the steps.";
  const forSome = examples < removals.length ? ` for ${counted(examples, "node")}` : "";
  const summary = [
    ...advice.isEstimate ? [ESTIMATE] : [],
    ...unread.length > 0 ? [warning] : [],
    `${removable.length} of ${counted(removals.length, "node")} can be removed one at a time, ` +
    `${steps.length} together.`,
    `The cheapest set found has ${counted(keep.length, "node")}: it saves ` +
    `${money(savingsPerMonth)} of ${money(costPerMonth)} per month` +
    (examples > 0 ? `, at example prices${forSome} (--prices sets others).` : "."),
    ...withoutBudgets(origin),
  ];
  const formatMoves = (moves: readonly Move[]) =>
    listed(moves.map(({ pod, to }) => `${pod} → ${to}`)) || "no pods to move";
  const cordon = `kubectl cordon ${steps.map(({ node }) => shellWord(node)).join(" ")}`;
  const sections = [
    ...section(
      "Nodes that can be removed one at a time",
      ["node", "per month", "its pods would run on"],
      removable.map((
        it,
      ) => [
        it.node,
        money(it.pricePerHour * HOURS_PER_MONTH),
        [formatMoves(it.moves), ...it.caveats].join("; "),
      ]),
    ),
    ...section(
      "Nodes that can't be removed",
      ["node", "pod", "reason"],
      removals.flatMap(({ node, blockers, caveats }) => [
        ...blockers.map(({ pod, message }) => [node, pod || "-", message]),
        ...blockers.length > 0 ? caveats.map((caveat) => [node, "-", `note: ${caveat}`]) : [],
      ]),
    ),
    ...section(
      unread.length > 0 ? "Steps, not checked against the objects that could not be read" : "Steps",
      ["step", "command"],
      steps.length === 0 ? [] : [
        ["1", cordon],
        ...steps.map(({ commands, moves, notes }, at) => [
          String(at + 2),
          `${commands.join(" && ")}  # ${[formatMoves(moves), ...notes].join("; ")}`,
        ]),
      ],
    ),
  ];
  return { title: `Nodes of ${origin.source}`, summary, sections, omissions: origin.omissions };
}
