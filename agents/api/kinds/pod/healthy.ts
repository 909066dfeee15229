/**
 * PURE. Balsa's own field selector of pods. Kubernetes' fields can't select a Running pod whose
 * container crashes, so `balsa status` would have to read all pods.
 */
import { isConditionTrue } from "../../conditions.ts";
import type { ContainerStatus, Pod } from "../../schema/generated/core_v1.ts";

export const HEALTHY_FIELD = "balsa.dev/healthy";

/** True if the pod is Running and Ready, is not being deleted, and has no waiting container. */
export function isHealthy({ metadata, status }: Pod): boolean {
  if (metadata.deletionTimestamp !== undefined || status?.phase !== "Running") return false;
  return isConditionTrue(status.conditions, "Ready") &&
    !hasWaiting(status.containerStatuses) &&
    !hasWaiting(status.initContainerStatuses) &&
    !hasWaiting(status.ephemeralContainerStatuses);
}

function hasWaiting(statuses: readonly ContainerStatus[] = []): boolean {
  return statuses.some(({ state }) => state?.waiting !== undefined);
}
