/**
 * PURE. The progress of a workload's rollout.
 * Source: kubectl rollout status.
 */
import { findCondition, isConditionTrue } from "../../../api/conditions.ts";
import type { KubeObject } from "../../../api/meta.ts";
import type { Rollout } from "../../fork/reports.ts";

export type Progress = Pick<Rollout, "state" | "detail">;

/** Number of pods that the update strategy does not replace; Infinity = all. */
function heldLimitOf({ spec }: KubeObject): number {
  const { type, rollingUpdate } = spec?.updateStrategy ?? {};
  return type === "OnDelete" ? Infinity : rollingUpdate?.partition ?? 0;
}

/** Number of pods that keep an earlier template because of the update strategy. */
export function heldPodsOf(object: KubeObject): number {
  const { status = {} } = object;
  const existing = status.currentNumberScheduled ?? status.replicas ?? 0;
  const updated = status.updatedNumberScheduled ?? status.updatedReplicas ?? 0;
  return Math.max(0, Math.min(existing - updated, heldLimitOf(object)));
}

/** @returns null for kinds without a rollout */
export function progressOf(object: KubeObject): Progress | null {
  const { kind, metadata, spec = {}, status = {} } = object;
  const isCurrent = (status.observedGeneration ?? 0) >= (metadata.generation ?? 0);
  const replicated = (wanted: number, updated = 0, available = 0, total = 0): Progress => {
    const held = heldPodsOf(object);
    const isDone = updated + held >= wanted && available >= wanted && total <= wanted;
    return {
      state: isCurrent && isDone ? "complete" : "running",
      detail: `${updated} of ${wanted} pods updated, ${available} available` +
        (held > 0 ? `, ${held} held back` : ""),
    };
  };
  const { replicas, updatedReplicas, availableReplicas } = status;
  switch (kind) {
    case "Deployment": {
      const progress = replicated(spec.replicas, updatedReplicas, availableReplicas, replicas);
      const { reason } = findCondition(status.conditions, "Progressing") ?? {};
      if (progress.state === "complete" || !isCurrent) return progress;
      if (spec.paused) return { state: "stalled", detail: `${progress.detail}; it is paused` };
      return reason === "ProgressDeadlineExceeded" ? { ...progress, state: "stalled" } : progress;
    }
    case "StatefulSet":
      return replicated(spec.replicas, updatedReplicas, availableReplicas, replicas);
    case "ReplicaSet":
    case "ReplicationController":
      return replicated(spec.replicas, replicas, availableReplicas, replicas);
    case "DaemonSet": {
      const { desiredNumberScheduled: wanted = 0, updatedNumberScheduled, numberAvailable } =
        status;
      return replicated(wanted, updatedNumberScheduled, numberAvailable);
    }
    case "Job": {
      const { ready = 0, succeeded = 0 } = status;
      const wanted = spec.suspend ? 0 : Math.min(spec.parallelism, spec.completions ?? Infinity);
      const hasFailed = isConditionTrue(status.conditions, "Failed");
      const state = ready + succeeded >= wanted ? "complete" : hasFailed ? "stalled" : "running";
      return { state, detail: `${Math.min(wanted, ready + succeeded)} of ${wanted} pods started` };
    }
    case "Pod": {
      const { phase = "Pending" } = status;
      const state = phase === "Pending" ? "running" : phase === "Failed" ? "stalled" : "complete";
      return { state, detail: phase };
    }
    default:
      return null;
  }
}
