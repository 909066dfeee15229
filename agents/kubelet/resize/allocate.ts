/**
 * PURE. The resources that were allocated to a pod, and the containers that run with different
 * ones.
 * Source: pkg/kubelet/allocation/allocation_manager.go (v1.36).
 */
import type { Pod } from "../../api/types.ts";
import type { Observed, PodMemory } from "../pod_state.ts";
import type { Container } from "../runtime_port.ts";
import {
  allocationOf,
  type Amounts,
  isSame,
  isSameSize,
  pendingResize,
  type Requirements,
  restoreAllocation,
  withAllocation,
} from "./plan_resize.ts";

/**
 * Allocates a pod's new size as soon as the node has room.
 * @param room of this node; other pods are only read if the size has changed
 * @returns the pod with its allocated resources
 */
export function allocate(
  pod: Pod,
  memory: PodMemory,
  room: { readonly others: () => readonly Pod[]; readonly allocatable: Amounts },
): Pod {
  const before = memory.allocation ?? restoreAllocation(pod);
  memory.allocation = before;
  memory.sized ??= before;
  const wanted = allocationOf(pod);
  if (isSame(wanted, before)) {
    memory.pendingResize = null;
    return pod;
  }
  memory.pendingResize = pendingResize(pod, room.others(), room.allocatable);
  if (memory.pendingResize !== null) return withAllocation(pod, before);
  memory.allocation = wanted;
  memory.resizeFailure = null;
  return pod;
}

/** Actual resources of a container; undefined = the allocated ones. */
export function actualSize(
  memory: PodMemory,
  { id, name }: Pick<Container, "id" | "name">,
): Requirements | undefined {
  return memory.actual.get(id) ?? memory.sized?.containers[name];
}

/** True if a container still runs with other resources than allocated. */
export function isResizing(memory: PodMemory, { containers }: Observed): boolean {
  const { allocation, resizeFailure, sized } = memory;
  if (allocation === null || sized === null) return false;
  if (resizeFailure !== null || !isSame(allocation, sized)) return true;
  return containers.some((one) =>
    one.state === "running" && one.name in allocation.containers &&
    !isSameSize(allocation.containers[one.name], actualSize(memory, one))
  );
}
