/**
 * PURE. The status of a DaemonSet.
 * Source: updateDaemonSetStatus of pkg/controller/daemon/daemon_controller.go (v1.36).
 */
import { isReady } from "../../../api/conditions.ts";
import type { DaemonSetStatus } from "../../../api/types.ts";
import { withoutZeros } from "../../../runtime/status_write.ts";
import { bySeniority, type Daemon } from "./daemon.ts";

export function statusOf(daemon: Daemon, collisionCount: number | undefined): DaemonSetStatus {
  const { set } = daemon;
  let desired = 0;
  let current = 0;
  let misscheduled = 0;
  let ready = 0;
  let updated = 0;
  let available = 0;
  for (const { example: { run, pods }, count } of daemon.groups) {
    if (!run) {
      if (pods.length > 0) misscheduled += count;
      continue;
    }
    desired += count;
    if (pods.length === 0) continue;
    current += count;
    const first = pods.length === 1 ? pods[0] : pods.toSorted(bySeniority)[0];
    if (isReady(first)) ready += count;
    if (daemon.isAvailable(first)) available += count;
    if (daemon.isUpdated(first)) updated += count;
  }
  const { conditions } = set.status ?? {};
  return {
    observedGeneration: set.metadata.generation ?? 0,
    desiredNumberScheduled: desired,
    currentNumberScheduled: current,
    numberMisscheduled: misscheduled,
    numberReady: ready,
    ...withoutZeros({
      updatedNumberScheduled: updated,
      numberAvailable: available,
      numberUnavailable: desired - available,
    }),
    ...(collisionCount !== undefined && { collisionCount }),
    ...(conditions && { conditions }),
  };
}
