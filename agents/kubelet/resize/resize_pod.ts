/**
 * Applies new resources to running containers and their pod's cgroup.
 * Source: doPodResizeAction of pkg/kubelet/kuberuntime/kuberuntime_manager.go (v1.36).
 */
import { unitsOf } from "../../api/quantity.ts";
import { messageOf } from "../../machine/log.ts";
import type { PerformContext, PodWork } from "../perform_context.ts";
import type { PodAction } from "../plan_pod.ts";
import { noteFailure } from "../pod_state.ts";
import { linuxResources } from "../container_config/runtime_config.ts";
import { withAllocation } from "./plan_resize.ts";

type ResizeAction = Extract<PodAction, { kind: "resizePod" }>;

/** A failure is remembered, and left to the next plan. */
export async function resizePod(
  { containers }: ResizeAction,
  { memory, pod }: PodWork,
  context: PerformContext,
): Promise<void> {
  const { cgroups, nowMillis, runtime } = context;
  try {
    await refuseBelowUse(containers, runtime);
    // At no moment can a container have more than its pod.
    const { sized } = memory;
    await cgroups.set(pod, sized === null ? pod : withAllocation(pod, sized));
    for (const { id, spec } of containers) {
      await runtime.updateContainer(id, linuxResources(pod, spec, context));
      memory.actual.set(id, spec.resources ?? {});
    }
    await cgroups.set(pod);
    memory.sized = memory.allocation;
    memory.resizeFailure = null;
  } catch (error) {
    const message = messageOf(error);
    const failure = { reason: "Error", message, atMillis: nowMillis() };
    memory.resizeFailure = noteFailure(memory.resizeFailure, failure);
  }
}

/** The kernel would kill for it. */
async function refuseBelowUse(
  containers: ResizeAction["containers"],
  runtime: PerformContext["runtime"],
): Promise<void> {
  if (containers.length === 0) return;
  const usage = new Map((await runtime.listUsage()).map((one) => [one.containerId, one]));
  for (const { id, spec } of containers) {
    const limit = unitsOf(spec.resources?.limits?.memory);
    const used = usage.get(id)?.memoryBytes ?? 0;
    if (limit === 0 || used < limit) continue;
    throw new Error(
      `cannot decrease memory limits: attempting to set container "${spec.name}" memory limit ` +
        `(${limit}) below current usage (${used})`,
    );
  }
}
