/**
 * PURE. The container statuses of a pod that has ended: a container that was due to start no longer
 * waits.
 * Source: TerminatePod of pkg/kubelet/status/status_manager.go (v1.36).
 */
import type { ContainerState, ContainerStatus, Pod, PodStatus } from "../../api/types.ts";
import { containerStatus, type StatusInput } from "./container_status.ts";
import { hasMainRun, incompleteContainers } from "./phase.ts";
import { containersOf } from "../pod_containers.ts";

const NEVER_STARTED: ContainerState = {
  terminated: {
    reason: "ContainerStatusUnknown",
    message: "The container could not be located when the pod was terminated",
    exitCode: 137,
  },
};

/** @returns by container name; those after an incomplete init container still wait */
export function finalStatuses(
  pod: Pod,
  phase: PodStatus["phase"],
  input: StatusInput,
): ReadonlyMap<string, ContainerStatus> {
  const ended = { ...pod, status: { ...pod.status, phase } };
  const specs = containersOf(pod);
  const statuses = new Map(specs.map((spec) => [spec.name, containerStatus(ended, spec, input)]));
  const isInitialized = hasMainRun(pod, statuses) ||
    incompleteContainers(pod, statuses).length === 0;
  const lastStarted = specs.findLastIndex(({ name }) => !statuses.get(name)!.state?.waiting);
  const due = isInitialized ? specs : specs.slice(0, Math.max(0, lastStarted) + 1);
  for (const { name } of due) {
    const status = statuses.get(name)!;
    if (status.state?.waiting) statuses.set(name, { ...status, state: NEVER_STARTED });
  }
  return statuses;
}
