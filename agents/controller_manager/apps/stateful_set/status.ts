/**
 * PURE. The status of a StatefulSet: its pods and its revisions.
 * Source: pkg/controller/statefulset/stateful_set_control.go (v1.37).
 */
import type { ControllerRevision, StatefulSet, StatefulSetStatus } from "../../../api/types.ts";
import { withoutZeros } from "../../../runtime/status_write.ts";
import type { PodCensus } from "../../pod_census.ts";
import type { History } from "../controller_revisions.ts";
import { replicasOf } from "./identity.ts";
import { GROUPS } from "./census.ts";

export function statusOf(
  of: {
    readonly set: StatefulSet;
    readonly census: PodCensus;
    readonly current: ControllerRevision;
    readonly history: History;
    /** Pods of the current revision that the plan deletes for the next one. */
    readonly work: { readonly outdated: number };
  },
): StatefulSetStatus {
  const { set, census, history } = of;
  const current = of.current.metadata.name!;
  const latest = history.latest.metadata.name!;
  const ready = census.count(GROUPS.ready);
  const madeFrom = (revision: string) => census.count(GROUPS.staying(revision));
  const replicas = census.count(GROUPS.wanted) + census.count(GROUPS.surplus);
  const updated = madeFrom(latest);
  const wanted = replicasOf(set);
  const isComplete = [replicas, ready, updated].every((count) => count === wanted);
  const currentReplicas = isComplete ? updated : madeFrom(current) - of.work.outdated;
  const { conditions } = set.status ?? {};
  return {
    observedGeneration: set.metadata.generation ?? 0,
    replicas,
    ...withoutZeros({ readyReplicas: ready, currentReplicas, updatedReplicas: updated }),
    currentRevision: isComplete ? latest : current,
    updateRevision: latest,
    collisionCount: history.collisionCount ?? 0,
    availableReplicas: census.count(GROUPS.available),
    ...(conditions && { conditions }),
  };
}
