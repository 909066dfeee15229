/** Runs only the filters for a pod, without any cached result. */
import { decide, type DecideInput, Scratch } from "../decide/decide.ts";

/** @returns the name of a node that the pod fits on, "" = none */
export function findFeasibleNode(input: Omit<DecideInput, "seed">): string {
  const profile = { ...input.profile, scores: [] };
  const { decision } = decide({ ...input, profile, seed: 1, inFull: true }, new Scratch());
  return decision.kind === "placed" ? decision.nodeName : "";
}
