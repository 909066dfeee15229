/**
 * PURE. Scales a Job's active pods to the desired number, or terminates them.
 * Source: manageJob in pkg/controller/job/job_controller.go (v1.36).
 */
import { pods } from "../../api/resources.ts";
import type { Pod } from "../../api/types.ts";
import type { Action, Write } from "../../runtime/controller.ts";
import { chooseVictims } from "../apps/victims.ts";
import { isTerminating } from "../pod_state.ts";
import { type FailureMemory, untilIndexReplacement, untilReplacement } from "./backoff.ts";
import { firstMissing, indexSetOf, union } from "./index_set.ts";
import type { Ending } from "./job_ending.ts";
import {
  awaitsEnd,
  completionIndex,
  isIndexed,
  isTracked,
  TRACKING_FINALIZER,
} from "./job_pods.ts";
import { activeIndexes, GROUPS, type JobState } from "./job_state.ts";
import { createPod } from "./new_pod.ts";
import { deletesPod } from "../pod_writes.ts";
import { after } from "../../runtime/in_order.ts";

/** Pods created or deleted in one plan, at most. */
const BURST = 500;

/** Writes to pods, and their effects. */
export interface Scaling {
  readonly writes: readonly Action[];
  readonly created: number;
  readonly deleted: readonly Pod[];
  /** When failed pods may be replaced. */
  readonly waitMillis?: number;
}

export interface ScaleTime {
  readonly memory: FailureMemory;
  readonly nowMillis: number;
}

export const NOTHING: Scaling = { writes: [], created: 0, deleted: [] };

/**
 * Deletes the active pods. One that is deleted with its finalizer counts as failed, so after a
 * success each has to lose it first.
 */
export function endPods({ job, census }: JobState, { kind }: Ending): Scaling {
  const active = census.pods(GROUPS.active).filter((pod) => kind === "failure" || !isTracked(pod));
  return {
    writes: batchOf(active.map((pod) => deletesPod(job, pod))),
    created: 0,
    deleted: active,
  };
}

export function scale(state: JobState, time: ScaleTime): Scaling {
  const { job, active } = state;
  const isSuspended = job.spec.suspend === true;
  const wanted = isSuspended ? 0 : wantedActive(state);
  const extra = extraPods(state, { count: active - wanted, nowMillis: time.nowMillis });
  if (extra.length > 0) {
    const deleted = isSuspended ? extra : extra.slice(0, BURST);
    // These neither succeed nor fail, so nothing may count them.
    const releases = deleted.map((pod) => isTracked(pod) ? [releasePod(pod)] : []);
    const deletes = deleted.flatMap((pod, at) => after(releases[at], [deletesPod(job, pod)]));
    return { writes: [...batchOf(releases.flat()), ...batchOf(deletes)], created: 0, deleted };
  }
  const missing = wanted - active - (awaitsEnd(job) ? state.terminating : 0);
  return missing > 0 ? addPods(state, Math.min(missing, BURST), time) : NOTHING;
}

/** Removes the finalizer, regardless of other changes to the pod. */
export function releasePod({ metadata: { namespace, name = "", uid } }: Pod): Write {
  return {
    kind: "patch",
    resource: pods,
    place: { namespace, name },
    type: "application/strategic-merge-patch+json",
    body: { metadata: { uid, "$deleteFromPrimitiveList/finalizers": [TRACKING_FINALIZER] } },
  };
}

export function batchOf(writes: readonly Write[]): Action[] {
  return writes.length === 0 ? [] : [{ kind: "batch", writes, slowStart: false }];
}

function wantedActive({ job, succeeded, active }: JobState): number {
  const { parallelism = 1, completions } = job.spec;
  // Without `completions`, pods that run after the first success are left to finish.
  if (completions === undefined) return succeeded > 0 ? active : parallelism;
  return Math.max(0, Math.min(completions - succeeded, parallelism));
}

/** Pods to delete: those with an invalid or duplicate index, then the surplus. */
function extraPods(
  { job, census }: JobState,
  { count, nowMillis }: { readonly count: number; readonly nowMillis: number },
): readonly Pod[] {
  const isValid = (index: number, at: number, all: number[]) => index > (all[at - 1] ?? -1);
  if (count <= 0 && (!isIndexed(job) || activeIndexes(census).every(isValid))) return [];
  const active = census.pods(GROUPS.active);
  const choose = (some: readonly Pod[], most: number) =>
    chooseVictims({ pods: some, related: [], count: Math.max(0, most), nowMillis });
  if (!isIndexed(job)) return choose(active, count);
  const byIndex = Map.groupBy(active, (pod) => completionIndex(pod, job));
  const extra = [...byIndex].flatMap(([index, same]) =>
    index === undefined ? same : choose(same, same.length - 1)
  );
  const chosen = new Set(extra);
  const left = active.filter((pod) => !chosen.has(pod));
  return [...extra, ...choose(left, count - extra.length)];
}

function addPods(state: JobState, count: number, time: ScaleTime): Scaling {
  const { job, indexes } = state;
  const isPerIndex = job.spec.backoffLimitPerIndex !== undefined;
  const wait = isPerIndex ? 0 : untilReplacement(state, time);
  if (wait > 0) return { ...NOTHING, waitMillis: wait };
  if (indexes === undefined) {
    // All pods of a job without indexes are equal, so one write serves for each of them.
    return creation(new Array<Write>(count).fill(createPod(job)));
  }
  const waits = pendingIndexes(state, count).map((index) => ({
    index,
    millis: isPerIndex ? untilIndexReplacement(indexes.replaceable.get(index), time.nowMillis) : 0,
  }));
  const due = waits.filter(({ millis }) => millis === 0);
  if (due.length === 0 && waits.length > 0) {
    return { ...NOTHING, waitMillis: Math.min(...waits.map(({ millis }) => millis)) };
  }
  return creation(
    due.map(({ index }) => createPod(job, { index, replaced: indexes.replaceable.get(index) })),
  );
}

function creation(writes: readonly Write[]): Scaling {
  if (writes.length === 0) return NOTHING;
  return {
    writes: [{ kind: "batch", writes, slowStart: true }],
    created: writes.length,
    deleted: [],
  };
}

/** The lowest indexes that neither ended nor have a pod. */
function pendingIndexes({ job, pods, census, indexes }: JobState, count: number): number[] {
  const awaited = awaitsEnd(job) ? pods.filter(isTerminating) : [];
  const taken = union(
    indexes!.succeeded,
    indexes!.failed ?? [],
    indexSetOf(activeIndexes(census)),
    indexSetOf(awaited.flatMap((pod) => completionIndex(pod, job) ?? [])),
  );
  return firstMissing(taken, { most: count, below: job.spec.completions ?? 0 });
}
