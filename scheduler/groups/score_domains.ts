/**
 * Scores the domains that can take a group: by the number of its pods that they take, and by how
 * full they are afterwards. If the group has to preempt, the costs of its victims come first.
 * Source: the placement scores of PodGroupPodsCount and NodeResourcesFit of Kubernetes v1.36.
 */

import { type Budgets, splitByBudget } from "../preemption/budgets.ts";
import { costsLess, costsOf, priorityOf } from "../preemption/trial.ts";
import type { QueuedPod } from "../queue/queued_pod.ts";
import { ABSENT } from "../rows/intern.ts";
import type { NodeTable } from "../rows/node_table.ts";
import type { GroupPlacement } from "./place_group.ts";

/** CPU and memory. */
type Amounts = [number, number];

/** The nodes with one value of a label, without the pods of the group. */
export interface Domain {
  readonly name: string;
  readonly requested: Amounts;
  readonly allocatable: Amounts;
}

/** @returns the domains of a label, sorted by name */
export function domainsOf(table: NodeTable, key: string): Domain[] {
  const ids = table.labelIds(key);
  const domains = new Map<number, Domain>();
  for (let row = 0; row < table.rows; row++) {
    const id = ids[row];
    if (id === ABSENT) continue;
    let domain = domains.get(id);
    if (domain === undefined) {
      domain = { name: table.labelValue(id)!, requested: [0, 0], allocatable: [0, 0] };
      domains.set(id, domain);
    }
    domain.requested[0] += table.cpuNonzero[row];
    domain.requested[1] += table.memoryNonzero[row];
    domain.allocatable[0] += table.cpuAllocatable[row];
    domain.allocatable[1] += table.memoryAllocatable[row];
  }
  return [...domains.values()].sort((a, b) => a.name < b.name ? -1 : 1);
}

function requestsOf(entries: readonly QueuedPod[]): Amounts {
  const sums: Amounts = [0, 0];
  for (const { pod: { template: { spec } } } of entries) {
    sums[0] += spec.nonzeroCpuMilli;
    sums[1] += spec.nonzeroMemoryBytes;
  }
  return sums;
}

/** @returns 0..100 */
function fullnessOf({ requested, allocatable }: Domain, added: Amounts): number {
  const percents = allocatable.flatMap((total, at) =>
    total > 0 ? Math.floor(100 * Math.min(1, (requested[at] + added[at]) / total)) : []
  );
  return Math.floor(percents.reduce((a, b) => a + b, 0) / (percents.length || 1));
}

/**
 * If a domain takes all the pods, none after it in this order has a higher score.
 * @param pickRank chooses which of equal domains is first
 */
export function byBestScore(
  domains: readonly Domain[],
  entries: readonly QueuedPod[],
  pickRank: (count: number) => number,
): Domain[] {
  const added = requestsOf(entries);
  const levels = [...Map.groupBy(domains, (domain) => fullnessOf(domain, added))];
  return levels.sort(([a], [b]) => b - a)
    .flatMap(([, equals]) => [...equals.splice(pickRank(equals.length)), ...equals]);
}

/** @returns the placements with the highest score */
export function bestPlacements(found: ReadonlyMap<Domain, GroupPlacement>): GroupPlacement[] {
  const all = [...found].map(([domain, placement]) => {
    const placed = placement.tried.flatMap(({ entry, nodeName }) => nodeName === "" ? [] : entry);
    return { placement, count: placed.length, fullness: fullnessOf(domain, requestsOf(placed)) };
  });
  const most = all.reduce((most, { count }) => Math.max(most, count), 0);
  const scores = all.map(({ count, fullness }) => Math.floor(100 * count / most) + fullness);
  const highest = scores.reduce((a, b) => Math.max(a, b), 0);
  return all.filter((_, at) => scores[at] === highest).map(({ placement }) => placement);
}

/** @returns the placements whose victims cost least, by the criteria of preemption for nodes */
export function cheapestPlacements(
  found: ReadonlyMap<Domain, GroupPlacement>,
  budgets: Budgets,
): Map<Domain, GroupPlacement> {
  const costs = [...found.values()].map((placement) => evictionCosts(placement, budgets));
  const lowest = costs.reduce((a, b) => costsLess(b, a) ? b : a);
  return new Map([...found].filter((_, at) => !costsLess(lowest, costs[at])));
}

/** Pods that are already terminating cost nothing. */
function evictionCosts({ tried }: GroupPlacement, budgets: Budgets): readonly number[] {
  const victims = tried.flatMap((pod) => pod.victims).filter(({ terminating }) => !terminating)
    .sort((a, b) => priorityOf(b) - priorityOf(a));
  if (victims.length === 0) return [-Infinity];
  return costsOf(victims, splitByBudget(victims, budgets).violating.length);
}
