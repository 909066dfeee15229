/**
 * PURE. The order in which a ReplicaSet deletes surplus pods.
 * Source: pkg/controller ActivePodsWithRanks (v1.36).
 */
import { isReady } from "../../api/conditions.ts";
import { parseMillis } from "../../api/time.ts";
import type { ContainerStatus, Pod } from "../../api/types.ts";
import { isActive, readySinceMillis } from "../pod_state.ts";

const DELETION_COST = "controller.kubernetes.io/pod-deletion-cost";
const PHASE_ORDER: Readonly<Record<string, number>> = { Pending: 0, Unknown: 1, Running: 2 };

export interface Ranked {
  readonly pod: Pod;
  readonly assigned: boolean;
  readonly phase: number;
  readonly ready: boolean;
  readonly cost: number;
  /** Active pods of the same owner's ReplicaSets on the same node. */
  readonly colocated: number;
  readonly readyMillis: number | undefined;
  /** The order of magnitude of the time since then. */
  readonly readyAge: number;
  readonly restarts: number;
  readonly sidecarRestarts: number;
  readonly createdMillis: number;
  /** The order of magnitude of the time since then. */
  readonly createdAge: number;
}

export interface VictimOptions {
  readonly pods: readonly Pod[];
  /** All pods of the ReplicaSets of the same owner; a superset of `pods`. */
  readonly related: readonly Pod[];
  readonly count: number;
  /** Wall clock, milliseconds since 1970. */
  readonly nowMillis: number;
}

/** @returns `count` pods, in the order in which to delete them. */
export function chooseVictims(options: VictimOptions): Pod[] {
  const { pods, related, count, nowMillis } = options;
  if (count === 0) return [];
  if (count >= pods.length) return [...pods];
  const onNode = new Map<string, number>();
  for (const pod of related) {
    const node = pod.spec.nodeName ?? "";
    if (isActive(pod)) onNode.set(node, (onNode.get(node) ?? 0) + 1);
  }
  return pods
    .map((pod) => rank(pod, onNode.get(pod.spec.nodeName ?? "") ?? 0, nowMillis))
    .sort(compareRanks)
    .slice(0, count)
    .map((ranked) => ranked.pod);
}

export function rank(pod: Pod, colocated: number, nowMillis: number): Ranked {
  const cost = pod.metadata.annotations?.[DELETION_COST] ?? "0";
  const statuses = pod.status?.containerStatuses ?? [];
  const sidecarStatuses = (pod.status?.initContainerStatuses ?? []).filter(({ name }) =>
    pod.spec.initContainers?.some((one) => one.name === name && one.restartPolicy === "Always")
  );
  const readyMillis = readySinceMillis(pod);
  const createdMillis = parseMillis(pod.metadata.creationTimestamp);
  return {
    pod,
    assigned: Boolean(pod.spec.nodeName),
    phase: PHASE_ORDER[pod.status?.phase ?? "Pending"] ?? 0,
    ready: isReady(pod),
    cost: /^(0|-?[1-9]\d*)$/.test(cost) ? Number(cost) : 0,
    colocated,
    readyMillis,
    readyAge: magnitude(nowMillis - (readyMillis ?? NaN)),
    restarts: mostRestarts(statuses),
    sidecarRestarts: mostRestarts(sidecarStatuses),
    createdMillis,
    createdAge: magnitude(nowMillis - createdMillis),
  };
}

function mostRestarts(statuses: readonly ContainerStatus[]): number {
  return statuses.reduce((most, status) => Math.max(most, status.restartCount), 0);
}

/**
 * Negative if `left` is deleted first. The newer pod is deleted first, but ages are compared only by
 * order of magnitude, so that the choice between two old pods varies.
 */
export function compareRanks(left: Ranked, right: Ranked): number {
  if (left.assigned !== right.assigned) return left.assigned ? 1 : -1;
  if (left.phase !== right.phase) return left.phase - right.phase;
  if (left.ready !== right.ready) return left.ready ? 1 : -1;
  if (left.cost !== right.cost) return left.cost - right.cost;
  if (left.colocated !== right.colocated) return right.colocated - left.colocated;
  if (left.readyAge !== right.readyAge) return left.readyAge - right.readyAge;
  if (left.readyMillis !== right.readyMillis) return compareUids(left, right);
  if (left.restarts !== right.restarts) return right.restarts - left.restarts;
  if (left.sidecarRestarts !== right.sidecarRestarts) {
    return right.sidecarRestarts - left.sidecarRestarts;
  }
  if (left.createdAge !== right.createdAge) return left.createdAge - right.createdAge;
  return left.createdMillis === right.createdMillis ? 0 : compareUids(left, right);
}

function compareUids(left: Ranked, right: Ranked): number {
  const leftUid = left.pod.metadata.uid ?? "";
  const rightUid = right.pod.metadata.uid ?? "";
  if (leftUid === rightUid) return 0;
  return leftUid < rightUid ? -1 : 1;
}

/** The power of two of an age in nanoseconds. An unknown age is the lowest. */
function magnitude(ageMillis: number): number {
  if (Number.isNaN(ageMillis)) return -2;
  return ageMillis > 0 ? Math.trunc(Math.log2(ageMillis * 1e6)) : -1;
}
