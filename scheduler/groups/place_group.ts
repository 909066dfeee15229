/**
 * Places the pods of a group: either all the pods that it needs get a node, or none does. If the
 * group can't start, all its pods are removed from the table. Proposes victims only if the group
 * would start without them.
 * Source: schedule_one_podgroup.go of Kubernetes v1.37 (default algorithm).
 */

import { type Outcome, rejectorsOf } from "../decide/decide.ts";
import { explain, NO_NODES_MESSAGE } from "../decide/message.ts";
import type { Placer } from "../placer.ts";
import { leavingFor, NO_PREEMPTION } from "../preemption/preempt.ts";
import type { QueuedPod } from "../queue/queued_pod.ts";
import type { PodRow } from "../rows/pod_row.ts";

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

interface Draft {
  readonly entry: QueuedPod;
  readonly outcome: Outcome;
  /** True if it has a node without evictions. */
  readonly isPlaced: boolean;
  nodeName: string;
  victims: readonly PodRow[];
  message: string;
}

/** Puts a pod on a node while its group is tried. */
export function hold(placer: Placer, entry: QueuedPod, nodeName: string): void {
  placer.nominated.set(entry.pod, "");
  placer.reserve(entry, nodeName);
}

/** Takes back `hold`. */
export function release(placer: Placer, { pod }: QueuedPod): void {
  placer.unreserve(pod.uid);
  placer.nominated.set(pod, pod.nominatedNode);
}

/**
 * Tries the waiting pods of a group, in order. Yields between decisions; after a `return` there no
 * pod of the group is in the table.
 *
 * @param missing pods that must fit for the group to start
 * @param narrow the pod as it is decided for, such as within one domain
 * @param mayPreempt false if the group has a better place than any that needs victims
 */
export function* placeGroup(
  entries: readonly QueuedPod[],
  missing: number,
  placer: Placer,
  narrow: (entry: QueuedPod) => QueuedPod = (entry) => entry,
  mayPreempt = true,
): Generator<void, GroupPlacement> {
  const drafts: Draft[] = [];
  let starts = false;
  let fitsAfterEvictions = false;
  try {
    for (const entry of entries) {
      if (drafts.length > 0) yield;
      const narrowed = narrow(entry);
      while (placer.needsCall(narrowed, false)) yield;
      drafts.push(place(entry, placer.decide(narrowed), placer));
    }
    const lacking = missing - drafts.filter(({ isPlaced }) => isPlaced).length;
    starts = lacking <= 0;
    if (!starts && mayPreempt) {
      fitsAfterEvictions = yield* findVictims(drafts, lacking, placer, narrow);
    }
  } finally {
    if (!starts) {
      for (const { entry, isPlaced } of drafts) if (isPlaced) release(placer, entry);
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

function place(entry: QueuedPod, outcome: Outcome, placer: Placer): Draft {
  const { decision } = outcome;
  const draft = { entry, outcome, isPlaced: false, nodeName: "", victims: [], message: "" };
  switch (decision.kind) {
    case "placed":
      hold(placer, entry, decision.nodeName);
      return { ...draft, isPlaced: true, nodeName: decision.nodeName };
    case "noNodes":
      return { ...draft, message: NO_NODES_MESSAGE };
    case "unschedulable":
      return { ...draft, message: explain(decision.diagnosis) };
  }
}

/**
 * Searches for victims of the pods that fit nowhere, with the others in their places.
 *
 * @returns whether enough pods would fit; the table is as before
 */
function* findVictims(
  drafts: readonly Draft[],
  lacking: number,
  placer: Placer,
  narrow: (entry: QueuedPod) => QueuedPod,
): Generator<void, boolean> {
  const { table } = placer;
  const undo: (() => void)[] = [];
  const takeOff = ({ uid }: PodRow) => {
    const { pod, nodeName } = table.pod(uid)!;
    table.removePod(uid);
    undo.push(() => table.addPod(pod, nodeName));
  };
  let left = lacking;
  try {
    // The room of earlier victims is used before any other pod is evicted.
    for (const { entry } of drafts) leavingFor(entry.pod, table).forEach(takeOff);
    for (const draft of drafts) {
      const { entry } = draft;
      if (draft.isPlaced || !entry.profile.groupPreemption || left === 0) continue;
      if (draft.outcome.decision.kind !== "unschedulable") continue;
      const narrowed = narrow(entry);
      if (narrowed !== entry && entry.profile.domainPreemption === false) continue;
      yield;
      // Pods that were placed since may have changed the verdicts of the draft's outcome.
      while (placer.needsCall(narrowed, true)) yield;
      const outcome = placer.decide(narrowed);
      const { decision } = outcome;
      if (decision.kind === "noNodes") continue;
      // The victims of earlier pods can leave room for this one, too.
      const { preemption, message } = decision.kind === "placed"
        ? { preemption: { ...NO_PREEMPTION, nodeName: decision.nodeName }, message: "" }
        : placer.preemptForGroup(narrowed, outcome);
      draft.message = message;
      const { nodeName } = preemption;
      if (nodeName === "") continue;
      preemption.victims.forEach(takeOff);
      hold(placer, entry, nodeName);
      undo.push(() => release(placer, entry));
      draft.nodeName = nodeName;
      draft.victims = preemption.victims;
      left--;
    }
  } finally {
    for (const step of undo.reverse()) step();
  }
  return left === 0;
}

function finish({ entry, outcome, nodeName, victims, message }: Draft): TriedPod {
  return { entry, nodeName, victims, message, rejectedBy: rejectorsOf(outcome.decision) };
}
