/**
 * PURE. The status of a DaemonSet.
 * Source: updateDaemonSetStatus of pkg/controller/daemon/daemon_controller.go (v1.36).
 */
import { isReady } from "../../../api/conditions.ts";
import type { DaemonSetStatus } from "../../../api/types.ts";
import { withoutZeros } from "../../../runtime/status_write.ts";
import { bySeniority, type Daemon } from "./daemon.ts";

export function statusOf(daemon: Daemon, collisionCount: number | undefined): DaemonSetStatus {
  const { set, complete } = daemon;
  let desired = complete;
  let current = complete;
  let misscheduled = 0;
  let ready = complete;
  let updated = complete;
  let available = complete;
  for (const { run, pods } of daemon.places) {
    if (!run) {
      if (pods.length > 0) misscheduled++;
      continue;
    }
    desired++;
    if (pods.length === 0) continue;
    current++;
    const first = pods.length === 1 ? pods[0] : pods.toSorted(bySeniority)[0];
    if (isReady(first)) ready++;
    if (daemon.isAvailable(first)) available++;
    if (daemon.isUpdated(first)) updated++;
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
