/**
 * Scores the domains that can take a group: by the number of its pods that they take, and by how
 * full they are afterwards.
 * Source: the placement scores of PodGroupPodsCount and NodeResourcesFit of Kubernetes v1.36.
 */

import type { NodeTable } from "../rows/node_table.ts";
import { labelOf } from "../rows/selector.ts";
import type { GroupPlacement } from "./place_group.ts";

/** CPU and memory. */
interface Load {
  readonly requested: [number, number];
  readonly allocatable: [number, number];
}

/**
 * @param found by domain; their pods are not in the table
 * @returns those with the highest score; none that needs evictions if another takes as many pods
 */
export function bestPlacements(
  table: NodeTable,
  key: string,
  found: ReadonlyMap<string, GroupPlacement>,
): GroupPlacement[] {
  if (found.size < 2) return [...found.values()];
  const loads = loadsOf(table, key);
  const all = [...found].map(([domain, placement]) => {
    const { requested, allocatable } = loads.get(domain)!;
    const placed = placement.tried.filter(({ nodeName }) => nodeName !== "");
    for (const { entry: { pod: { template: { spec } } } } of placed) {
      requested[0] += spec.nonzeroCpuMilli;
      requested[1] += spec.nonzeroMemoryBytes;
    }
    const percents = allocatable.flatMap((total, at) =>
      total > 0 ? Math.floor(100 * Math.min(1, requested[at] / total)) : []
    );
    const fullness = Math.floor(percents.reduce((a, b) => a + b, 0) / (percents.length || 1));
    return { placement, count: placed.length, fullness, starts: placement.result === "starts" };
  });
  const mostOf = (some: typeof all) => some.reduce((most, it) => Math.max(most, it.count), 0);
  const [most, mostStarting] = [mostOf(all), mostOf(all.filter(({ starts }) => starts))];
  const scored = all.filter(({ starts, count }) => starts || count > mostStarting)
    .map((it) => ({ ...it, score: Math.floor(100 * it.count / most) + it.fullness }));
  const highest = scored.reduce((high, { score }) => Math.max(high, score), 0);
  return scored.filter(({ score }) => score === highest).map(({ placement }) => placement);
}

function loadsOf(table: NodeTable, key: string): Map<string, Load> {
  const loads = new Map<string, Load>();
  table.nodes.forEach((node, row) => {
    const domain = node && labelOf(node.labels, key);
    if (domain === undefined) return;
    if (!loads.has(domain)) loads.set(domain, { requested: [0, 0], allocatable: [0, 0] });
    const { requested, allocatable } = loads.get(domain)!;
    requested[0] += table.cpuNonzero[row];
    requested[1] += table.memoryNonzero[row];
    allocatable[0] += table.cpuAllocatable[row];
    allocatable[1] += table.memoryAllocatable[row];
  });
  return loads;
}
