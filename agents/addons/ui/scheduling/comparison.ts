/** PURE. Compares arrangements of pods with each other. */
import type { Arrangement } from "./arrange.ts";
import type { Comparison } from "./questions.ts";

/** @param sides of the same state */
export function comparisonOf(sides: readonly Arrangement[]): Comparison {
  const pods = [...sides[0].current].map(([pod, current]) => ({
    pod,
    current,
    nodes: sides.map(({ nodes }) => nodes.get(pod) ?? ""),
  }));
  const lacksNode = ({ nodes }: Comparison["moved"][0]) => Number(nodes.includes(""));
  return {
    moved: pods.filter(({ nodes }) => new Set(nodes).size > 1).sort((a, b) =>
      lacksNode(b) - lacksNode(a)
    ),
    sides: sides.map(({ fullest, pending, usedNodes }) => ({ fullest, pending, usedNodes })),
  };
}
