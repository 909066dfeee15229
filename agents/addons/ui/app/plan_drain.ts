/**
 * PURE. The effect of a drain on each pod of the nodes.
 * Source: kubectl's pkg/drain/filters.go (v1.36), with `--ignore-daemonsets`.
 */
import type { OwnerReference } from "../../../api/meta.ts";
import type { Pod } from "../../../api/schema/generated/core_v1.ts";
import type { PodDisruptionBudget } from "../../../api/schema/generated/policy_v1.ts";
import { matchesLabelSelector } from "../../../api/selector.ts";
import {
  evaluateEviction,
  isPastBudgets,
} from "../../../apiserver/verbs/special/evaluate_eviction.ts";

const MIRROR = "kubernetes.io/config.mirror";

/** kubectl requires `--force` for the first, and `--delete-emptydir-data` for the second. */
export type Loss = "pod" | "data";

export interface DrainState {
  readonly pods: readonly Pod[];
  /** `namespace/name` of the pods' DaemonSets that no longer exist. */
  readonly missingDaemonSets: ReadonlySet<string>;
  readonly budgets: readonly PodDisruptionBudget[];
}

export interface DrainedPod {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  readonly isEvicted: boolean;
  readonly losses: readonly Loss[];
  /** True if a budget does not allow the eviction, after those of the pods before this one. */
  readonly isBlocked: boolean;
  /** For the user. */
  readonly effects: readonly string[];
}

/** @returns the pods with losses first, then the blocked ones, and last those that stay */
export function planDrain({ budgets, missingDaemonSets, pods }: DrainState): DrainedPod[] {
  const left = new Set(budgets);
  const planned = pods.map((pod): DrainedPod => {
    const { name = "", namespace = "", uid = "" } = pod.metadata;
    const { effects, isEvicted, losses } = fateOf(pod, missingDaemonSets);
    const blocks = isEvicted ? spendBudget(pod, left) : [];
    const isBlocked = blocks.length > 0;
    return { namespace, name, uid, isEvicted, losses, isBlocked, effects: [...effects, ...blocks] };
  });
  const rankOf = ({ isBlocked, isEvicted, losses }: DrainedPod) =>
    losses.length > 0 ? 0 : isBlocked ? 1 : isEvicted ? 2 : 3;
  return planned.sort((a, b) => rankOf(a) - rankOf(b));
}

/** `namespace/name` of the DaemonSet that controls a pod; null if none does. */
export function daemonSetOf(pod: Pod): string | null {
  const owner = controllerOf(pod);
  const isDaemonSet = owner?.kind === "DaemonSet" && owner.apiVersion === "apps/v1";
  return isDaemonSet ? `${pod.metadata.namespace}/${owner.name}` : null;
}

/** One name for each loss of a pod: the user accepts these, and no others. */
export function lossIds({ losses, uid }: DrainedPod): string[] {
  return losses.map((loss) => `${uid}/${loss}`);
}

function controllerOf({ metadata }: Pod): OwnerReference | undefined {
  return metadata.ownerReferences?.find(({ controller }) => controller);
}

function fateOf(
  pod: Pod,
  missingDaemonSets: ReadonlySet<string>,
): Pick<DrainedPod, "isEvicted" | "losses" | "effects"> {
  const harmless = (isEvicted: boolean, effect: string) => (
    { isEvicted, losses: [], effects: [effect] }
  );
  if (MIRROR in (pod.metadata.annotations ?? {})) return harmless(false, "Stays: a static pod.");
  if (["Succeeded", "Failed"].includes(pod.status?.phase ?? "")) {
    return harmless(true, "Has finished, and is deleted.");
  }
  const [owner, daemonSet] = [controllerOf(pod), daemonSetOf(pod)];
  if (daemonSet !== null && !missingDaemonSets.has(daemonSet)) {
    return harmless(false, `Stays: belongs to DaemonSet ${owner!.name}.`);
  }
  const losses: Loss[] = owner === undefined || daemonSet !== null ? ["pod"] : [];
  const effects = [
    owner === undefined
      ? "Will not return: it has no controller."
      : daemonSet !== null
      ? `Will not return: DaemonSet ${owner.name} no longer exists.`
      : `Is evicted; belongs to ${owner.kind} ${owner.name}.`,
  ];
  const volumes = (pod.spec?.volumes ?? []).filter(({ emptyDir }) => emptyDir);
  if (volumes.length > 0) {
    losses.push("data");
    effects.push(`Loses the data of emptyDir ${volumes.map(({ name }) => name).join(", ")}.`);
  }
  return { isEvicted: true, losses, effects };
}

/** Decrements the pod's budget for its eviction. @returns why it is not allowed now */
function spendBudget(pod: Pod, budgets: Set<PodDisruptionBudget>): string[] {
  if (isPastBudgets(pod)) return [];
  const own = [...budgets].filter(({ metadata, spec }) =>
    metadata.namespace === pod.metadata.namespace &&
    matchesLabelSelector(spec?.selector, pod.metadata.labels)
  );
  const verdict = evaluateEviction(pod, own, 0);
  if (verdict.kind === "spends") {
    budgets.delete(own[0]);
    budgets.add(verdict.next);
  }
  if (verdict.kind !== "refused") return [];
  const names = own.map(({ metadata }) => metadata.name).sort().join(", ");
  return own.length === 1
    ? [`Waits until PodDisruptionBudget ${names} allows it.`]
    : [`Can't be evicted: it has more than one PodDisruptionBudget (${names}).`];
}
