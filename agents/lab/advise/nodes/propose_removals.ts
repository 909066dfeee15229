/** Proposes the nodes to remove together, and their order. Drains in a fork give the verdict. */
import type { Removal } from "../../fork/reports.ts";
import { monthlyPriceOf } from "./prices.ts";
import type { RemovalEstimate } from "./removal_estimate.ts";

/** Removes nodes greedily in two orders, and takes the better result. */
export function proposeRemovals(
  estimate: RemovalEstimate,
  candidates: readonly Removal[],
  headroomPercent: number,
): string[] {
  const shareOf = (used: number, offered: number) => offered > 0 ? used / offered : 1;
  const measured = candidates.map(({ node, pricePerHour }) => {
    const { requested, allocatable } = estimate.usageOf(node);
    const load = Math.max(...requested.map((used, at) => shareOf(used, allocatable[at])));
    return { node, load, gains: [pricePerHour / (allocatable[0] || 1), pricePerHour * (1 - load)] };
  });
  const [byPrice, byIdlePrice] = [0, 1].map((at) => {
    const gainOf = ({ gains }: { readonly gains: number[] }) => Number(gains[at].toFixed(9));
    const order = measured.toSorted((a, b) => gainOf(b) - gainOf(a) || a.load - b.load);
    const removed = estimate.removableInOrder(order.map(({ node }) => node));
    return withinHeadroom(estimate, removed, headroomPercent);
  });
  const savingOf = (nodes: readonly string[]) =>
    monthlyPriceOf(candidates.filter(({ node }) => nodes.includes(node)));
  return safeOrder(estimate, savingOf(byIdlePrice) > savingOf(byPrice) ? byIdlePrice : byPrice);
}

/** Repeats the removals as a user would, with all nodes cordoned first, until every step works. */
function safeOrder(estimate: RemovalEstimate, wanted: readonly string[]): string[] {
  for (let order = wanted;;) {
    const uncordon = estimate.cordon(order);
    const removed = estimate.removableInOrder(order);
    uncordon();
    if (removed.length === order.length) return removed;
    // A node that stays takes pods of others, so some of those that failed can still be removed.
    const failed = order.filter((node) => !removed.includes(node));
    const staying = failed.slice(-Math.ceil(failed.length / 2));
    order = order.filter((node) => !staying.includes(node));
  }
}

/** Omits each node without which the remaining schedulable ones would have too little headroom. */
export function withinHeadroom(
  estimate: RemovalEstimate,
  order: readonly string[],
  percent: number,
): string[] {
  if (percent === 0) return [...order];
  const usableOf = (nodes: readonly string[]) =>
    totalOf(estimate, nodes, "schedulable").map((amount) => amount * (1 - percent / 100));
  const requested = totalOf(estimate, estimate.nodes, "requested");
  let spare = usableOf(estimate.nodes).map((usable, at) => usable - requested[at]);
  return order.filter((node) => {
    const left = usableOf([node]).map((usable, at) => spare[at] - usable);
    if (left.some((amount) => amount < 0)) return false;
    spare = left;
    return true;
  });
}

/** The percentages of CPU and memory that are requested if only these nodes stay. */
export function requestedPercents(estimate: RemovalEstimate, staying: readonly string[]): number[] {
  const room = totalOf(estimate, staying, "schedulable");
  return totalOf(estimate, estimate.nodes, "requested")
    .map((requested, at) => Math.round(100 * requested / (room[at] || Infinity)));
}

/** @returns CPU and memory */
function totalOf(
  estimate: RemovalEstimate,
  nodes: readonly string[],
  part: "requested" | "schedulable",
): number[] {
  const amounts = nodes.map((node) => estimate.usageOf(node)[part]);
  return [0, 1].map((at) => amounts.reduce((sum, amount) => sum + amount[at], 0));
}
