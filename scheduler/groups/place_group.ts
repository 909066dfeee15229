/**
 * Places the pods of a group: either all the pods that it needs get a node, or none does. If the
 * group can't start, all its pods are removed from the table. Proposes victims only if the group
 * would start without them.
 * Source: schedule_one_podgroup.go of Kubernetes v1.37 (default algorithm).
 */

import { rejectorsOf } from "../decide/decide.ts";
import { explain, NO_NODES_MESSAGE } from "../decide/message.ts";
import type { Placer } from "../placer.ts";
import type { QueuedPod } from "../queue/queued_pod.ts";
import type { PodRow } from "../rows/pod_row.ts";
import { type Draft, hold, release } from "./draft.ts";
import { GroupVictims } from "./group_victims.ts";

export const GROUP_UNSCHEDULABLE = "pod group is unschedulable";
/** The message of a pod that fits, while its group does not. */
export const WAITS_FOR_QUORUM =
  `${GROUP_UNSCHEDULABLE}, waiting for minCount pods from a gang to be scheduled`;
export const WAITS_FOR_PREEMPTION =
  `${GROUP_UNSCHEDULABLE}, pod group is waiting for preemption to complete`;

/** One pod of the group and its placement. */
export interface TriedPod {
  readonly entry: QueuedPod;
  /** Its node, or the one that it would get without its victims; "" = none. */
  readonly nodeName: string;
  readonly victims: readonly PodRow[];
  /** Why it is not bound; "" if it is. */
  readonly message: string;
  /** Plugins that kept it from fitting. */
  readonly rejectedBy: ReadonlySet<string>;
}

export interface GroupPlacement {
  /** "starts": bind the pods that have a node. "waits": for evictions. "fails": none has a node. */
  readonly result: "starts" | "waits" | "fails";
  readonly tried: readonly TriedPod[];
}

/**
 * Tries the waiting pods of a group, in order. Yields between decisions; after a `return` there no
 * pod of the group is in the table.
 *
 * @param missing pods that must fit for the group to start
 * @param narrow the pod as it is decided for, such as within one domain
 * @param isProbe true if only a start counts: nothing is preempted, and a failure can lack pods
 */
export function* placeGroup(
  entries: readonly QueuedPod[],
  missing: number,
  placer: Placer,
  narrow: (entry: QueuedPod) => QueuedPod = (entry) => entry,
  isProbe = false,
): Generator<void, GroupPlacement> {
  const drafts: Draft[] = [];
  const victims = new GroupVictims(drafts, placer);
  let starts = false;
  let fitsAfterEvictions = false;
  let lacking = missing;
  try {
    for (const entry of entries) {
      if (drafts.length > 0) yield;
      const narrowed = narrow(entry);
      while (placer.needsCall(narrowed, false)) yield;
      const draft = place(entry, narrowed, placer);
      drafts.push(draft);
      if (draft.nodeName !== "") lacking--;
      if (isProbe && lacking > entries.length - drafts.length) break;
    }
    starts = lacking <= 0;
    if (!starts && !isProbe) fitsAfterEvictions = yield* victims.find(lacking);
  } finally {
    if (!starts) {
      for (const { entry, nodeName } of drafts) if (nodeName !== "") release(placer, entry);
      victims.restore();
    }
  }
  if (starts) return { result: "starts", tried: drafts.map(finish) };
  for (const draft of drafts) {
    if (fitsAfterEvictions) {
      if (draft.nodeName !== "" && draft.message === "") draft.message = WAITS_FOR_PREEMPTION;
    } else {
      if (draft.nodeName !== "") draft.message = WAITS_FOR_QUORUM;
      draft.nodeName = "";
      draft.victims = [];
    }
  }
  return { result: fitsAfterEvictions ? "waits" : "fails", tried: drafts.map(finish) };
}

function place(entry: QueuedPod, narrowed: QueuedPod, placer: Placer): Draft {
  const outcome = placer.decide(narrowed);
  const { decision } = outcome;
  const draft = { entry, narrowed, outcome, nodeName: "", victims: [], message: "" };
  switch (decision.kind) {
    case "placed":
      hold(placer, entry, decision.nodeName);
      return { ...draft, nodeName: decision.nodeName };
    case "noNodes":
      return { ...draft, message: NO_NODES_MESSAGE };
    case "unschedulable":
      return { ...draft, message: explain(decision.diagnosis) };
  }
}

function finish({ entry, outcome, nodeName, victims, message }: Draft): TriedPod {
  return { entry, nodeName, victims, message, rejectedBy: rejectorsOf(outcome.decision) };
}
