/** PURE. Compares arrangements of pods with each other and with the cluster. */
import type { Arrangement } from "./arrange.ts";
import type { Comparison } from "./questions.ts";

/** @param sides of the same state */
export function comparisonOf(sides: readonly Arrangement[]): Comparison {
  const pods = [...sides[0].current].map(([pod, current]) => ({
    pod,
    current,
    nodes: sides.map(({ nodes }) => nodes.get(pod) ?? ""),
  }));
  const isDisputed = ({ nodes }: Comparison["moved"][0]) => new Set(nodes).size > 1;
  return {
    moved: pods.filter(({ current, nodes }) => nodes.some((node) => node !== current))
      .sort((a, b) => Number(isDisputed(b)) - Number(isDisputed(a))),
    sides: sides.map(({ fullest, pending, usedNodes }, at) => ({
      fullest,
      pending,
      usedNodes,
      leaving: pods.filter(({ current, nodes }) => current !== "" && nodes[at] !== current).length,
    })),
  };
}
