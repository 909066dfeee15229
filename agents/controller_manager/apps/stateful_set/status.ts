/**
 * PURE. The status of a StatefulSet: its pods and its revisions.
 * Source: pkg/controller/statefulset/stateful_set_control.go (v1.37).
 */
import type {
  ControllerRevision,
  Pod,
  StatefulSet,
  StatefulSetStatus,
} from "../../../api/types.ts";
import { withoutZeros } from "../../../runtime/status_write.ts";
import { isReady, untilAvailableMillis } from "../../pod_state.ts";
import { type History, REVISION_LABEL } from "../controller_revisions.ts";
import { replicasOf } from "./identity.ts";

/** Running, and its containers are ready. */
export function isRunningAndReady(pod: Pod): boolean {
  return pod.status?.phase === "Running" && isReady(pod);
}

/** Ready for long enough, even if it is terminating. */
export function isAvailable(set: StatefulSet, pod: Pod, nowMillis: number): boolean {
  const { minReadySeconds = 0 } = set.spec;
  const wait = untilAvailableMillis(pod, { minReadySeconds, nowMillis });
  return wait !== undefined && wait <= 0;
}

export function statusOf(
  of: {
    readonly set: StatefulSet;
    readonly members: readonly Pod[];
    readonly current: ControllerRevision;
    readonly history: History;
    /** Pods of the current revision that the plan deletes for the next one. */
    readonly work: { readonly outdated: number };
    readonly nowMillis: number;
  },
): StatefulSetStatus {
  const { set, members, history, nowMillis } = of;
  const current = of.current.metadata.name!;
  const latest = history.latest.metadata.name!;
  const ready = members.filter(isRunningAndReady);
  const staying = members.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
  const madeFrom = (revision: string) =>
    staying.filter(({ metadata }) => metadata.labels?.[REVISION_LABEL] === revision).length;
  const replicas = members.length;
  const updated = madeFrom(latest);
  const wanted = replicasOf(set);
  const isComplete = [replicas, ready.length, updated].every((count) => count === wanted);
  const currentReplicas = isComplete ? updated : madeFrom(current) - of.work.outdated;
  const { conditions } = set.status ?? {};
  return {
    observedGeneration: set.metadata.generation ?? 0,
    replicas,
    ...withoutZeros({ readyReplicas: ready.length, currentReplicas, updatedReplicas: updated }),
    currentRevision: isComplete ? latest : current,
    updateRevision: latest,
    collisionCount: history.collisionCount ?? 0,
    availableReplicas: ready.filter((pod) => isAvailable(set, pod, nowMillis)).length,
    ...(conditions && { conditions }),
  };
}
