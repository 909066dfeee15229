/** PURE. The kubelet's state of one pod. */
import type { Pod } from "../api/types.ts";
import type { SyncKind } from "./metrics/work_metrics.ts";
import type { PodMemory } from "./pod_state.ts";
import { allocationOf, withAllocation } from "./resize/plan_resize.ts";

/** One pod of this machine. */
export interface KnownPod {
  pod: Pod;
  readonly memory: PodMemory;
  readonly seenAtMillis: number;
  /** Cancels the work in progress for it. */
  interrupt: AbortController;
}

/** The kind of the next sync, as in metrics. */
export function syncKindOf({ memory, pod }: KnownPod): SyncKind {
  if (pod.metadata.deletionTimestamp !== undefined || memory.eviction !== null) return "kill";
  return memory.isAdmitted ? "sync" : "create";
}

/** True if a pod's remaining time has become shorter. */
export function endsSooner(
  { metadata: before }: Pod,
  { metadata: now }: Pod,
): boolean {
  if (now.deletionTimestamp === undefined) return false;
  return before.deletionTimestamp === undefined ||
    (now.deletionGracePeriodSeconds ?? 0) < (before.deletionGracePeriodSeconds ?? 0);
}

/** True if the fields of a pod that volumes can show are unchanged. */
export function hasSameFields(
  { metadata: before }: Pod,
  { metadata: now }: Pod,
): boolean {
  const fieldsOf = ({ labels, annotations }: Pod["metadata"]) =>
    JSON.stringify([labels, annotations]);
  return fieldsOf(before) === fieldsOf(now);
}

/** A pod with the size that it was given. */
export function allocatedPod({ memory, pod }: Pick<KnownPod, "memory" | "pod">): Pod {
  return withAllocation(pod, memory.allocation ?? allocationOf(pod));
}
