/**
 * PURE. Taints of nodes, and for how long pods tolerate them.
 * Source: pkg/controller/tainteviction (v1.36).
 */
import { tolerates } from "../../api/kinds/pod/node_match.ts";
import type { Taint, Toleration } from "../../api/types.ts";

export const NOT_READY = "node.kubernetes.io/not-ready";
export const UNREACHABLE = "node.kubernetes.io/unreachable";

/**
 * Time for which a pod tolerates these taints.
 * @returns seconds; 0 if one is not tolerated; Infinity if all are tolerated permanently.
 */
export function tolerationSeconds(
  taints: readonly Taint[],
  tolerations: readonly Toleration[],
): number {
  let least = Infinity;
  for (const taint of taints) {
    const covering = tolerations.filter((toleration) => tolerates(toleration, taint));
    if (covering.length === 0) return 0;
    // The first that covers the taint counts, as in upstream.
    const { tolerationSeconds: seconds } = covering[0];
    if (seconds !== undefined) least = Math.min(least, Math.max(0, Number(seconds)));
  }
  return least;
}

export function isSameTaint(left: Taint, right: Taint): boolean {
  return left.key === right.key && left.effect === right.effect;
}
