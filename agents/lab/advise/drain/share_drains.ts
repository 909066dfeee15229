/** PURE. Divides the drains of single nodes between two threads, regardless of their speed. */
import type { Removal } from "../../fork/reports.ts";
import { LARGE_NODES } from "../second_thread.ts";

/** Names of nodes. */
export interface Shares {
  readonly own: readonly string[];
  readonly other: readonly string[];
  /**
   * The second thread drains these while the main one drains the proposed nodes together. They are
   * not proposed, so they are those with the least chance.
   */
  readonly late: readonly string[];
}

/**
 * Of each `ROUND` nodes, the main thread drains the first `OWN_DRAINS`, as it starts later. Nodes
 * with adjacent names tend to have the same workloads, for which the caches are then filled.
 */
const [ROUND, OWN_DRAINS] = [50, 23];
/** The joint drains take about as long as this share of the single ones. */
const MAX_LATE_SHARE = 0.3;
/** A single pod without a node often gets one in another order. */
const FEWEST_UNPLACED = 2;
/** So few nodes are removable only by luck, and hardly together with others. */
const MAX_MISJUDGED_SHARE = 0.02;

export function shareDrains(estimates: readonly Pick<Removal, "node" | "blockers">[]): Shares {
  const all = estimates.map(({ node }) => node);
  if (all.length < LARGE_NODES) return { own: all, other: [], late: [] };
  const late = new Set(
    estimates
      .map(({ node, blockers }) => (
        { node, unplaced: blockers.filter(({ kind }) => kind === "noNode").length }
      ))
      .filter(({ unplaced }) => unplaced >= FEWEST_UNPLACED)
      .sort((a, b) => b.unplaced - a.unplaced)
      .slice(0, Math.floor(MAX_LATE_SHARE * all.length))
      .map(({ node }) => node),
  );
  const { own = [], other = [] } = Object.groupBy(
    all.filter((node) => !late.has(node)),
    (_, at) => at % ROUND < OWN_DRAINS ? "own" : "other",
  );
  return { own, other, late: all.filter((node) => late.has(node)) };
}

/** True if so many late nodes are removable that the joint drains have to be repeated with them. */
export function isMisjudged(
  late: readonly string[],
  removals: readonly Pick<Removal, "node" | "isRemovable">[],
): boolean {
  const removable = new Set(removals.filter((it) => it.isRemovable).map(({ node }) => node));
  return removable.intersection(new Set(late)).size > MAX_MISJUDGED_SHARE * late.length;
}
