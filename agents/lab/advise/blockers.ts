/**
 * PURE. Finds the obstacles to draining a node, other than a lack of capacity elsewhere.
 * Source: kubectl drain, and the annotations of Karpenter and cluster-autoscaler.
 */
import { MIRROR_ANNOTATION } from "../../api/kinds/pod/subresources.ts";
import type { KubeObject } from "../../api/meta.ts";
import { fromLabelSelector, matchesLabels } from "../../api/selector.ts";
import type { Pod, PodDisruptionBudget } from "../../api/types.ts";
import {
  evaluateEviction,
  isPastBudgets,
} from "../../apiserver/verbs/special/evaluate_eviction.ts";
import { isFinished } from "../../kube_scheduler/encode.ts";
import { nameOf } from "../fork/image.ts";
import type { Blocker } from "../fork/reports.ts";

const DO_NOT_DISRUPT = "karpenter.sh/do-not-disrupt";
const SAFE_TO_EVICT = "cluster-autoscaler.kubernetes.io/safe-to-evict";
const ON_NODES = {
  [DO_NOT_DISRUPT]: "true",
  "karpenter.sh/do-not-consolidate": "true",
  "cluster-autoscaler.kubernetes.io/scale-down-disabled": "true",
};
const ON_PODS = {
  [DO_NOT_DISRUPT]: "true",
  "karpenter.sh/do-not-evict": "true",
  [SAFE_TO_EVICT]: "false",
};
const CONTROL_PLANE = ["node-role.kubernetes.io/control-plane", "node-role.kubernetes.io/master"];

export function controllerOf({ metadata }: KubeObject) {
  return metadata.ownerReferences?.find(({ controller }) => controller);
}

export function isActive(pod: Pod): boolean {
  return !isFinished(pod) && pod.metadata.deletionTimestamp === undefined;
}

/** False for pods that end with their node. */
export function isEvictedByDrain(pod: Pod): boolean {
  return isActive(pod) && controllerOf(pod)?.kind !== "DaemonSet" &&
    pod.metadata.annotations?.[MIRROR_ANNOTATION] === undefined;
}

/** Finds the budgets that select a pod. */
export function budgetFinder(budgets: readonly PodDisruptionBudget[]) {
  const byNamespace = Map.groupBy(
    budgets.map((budget) => ({ budget, selector: fromLabelSelector(budget.spec?.selector) })),
    ({ budget }) => budget.metadata.namespace,
  );
  const known = new Map<string, PodDisruptionBudget[]>();
  return ({ metadata: { namespace, labels } }: Pod): PodDisruptionBudget[] => {
    const candidates = byNamespace.get(namespace);
    if (candidates === undefined) return [];
    const key = `${namespace} ${JSON.stringify(labels)}`;
    if (!known.has(key)) {
      const selecting = candidates.filter((it) =>
        it.selector && matchesLabels(it.selector, labels)
      );
      known.set(key, selecting.map(({ budget }) => budget));
    }
    return known.get(key)!;
  };
}

/**
 * @param pods all pods of the node
 * @param pinning UIDs of the controllers whose template has a nodeName
 */
export function blockersOf(
  node: KubeObject,
  pods: readonly Pod[],
  budgetsOf: ReturnType<typeof budgetFinder>,
  pinning: ReadonlySet<string>,
): Blocker[] {
  const blockers = annotationBlockers(node, ON_NODES, "");
  if (CONTROL_PLANE.some((label) => node.metadata.labels?.[label] !== undefined)) {
    blockers.push({ kind: "controlPlane", pod: "", message: "it runs the control plane" });
  }
  for (const pod of pods.filter(isActive)) {
    const name = nameOf(pod);
    blockers.push(...annotationBlockers(pod, ON_PODS, name));
    if (!isEvictedByDrain(pod)) continue;
    const owner = controllerOf(pod);
    if (owner !== undefined && pinning.has(owner.uid)) {
      const message = `the template of ${owner.kind} ${owner.name} sets nodeName`;
      blockers.push({ kind: "pinned", pod: name, message });
    }
    if (owner === undefined && pod.metadata.annotations?.[SAFE_TO_EVICT] !== "true") {
      blockers.push({ kind: "noController", pod: name, message: "no controller would replace it" });
    }
    const verdict = evaluateEviction(pod, isPastBudgets(pod) ? [] : budgetsOf(pod), 0);
    if (verdict.kind === "refused") {
      const { message, status } = verdict.error;
      const cause = status.details?.causes?.[0]?.message ?? message;
      blockers.push({ kind: "budget", pod: name, message: cause });
    }
  }
  return blockers;
}

function annotationBlockers(
  { metadata: { annotations } }: KubeObject,
  blocking: Readonly<Record<string, string>>,
  pod: string,
): Blocker[] {
  if (annotations === undefined) return [];
  return Object.entries(blocking).filter(([key, value]) => annotations[key] === value)
    .map(([key, value]) => ({ kind: "annotation", pod, message: `annotation ${key}=${value}` }));
}
