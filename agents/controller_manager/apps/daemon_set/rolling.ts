/**
 * PURE. The rolling update of a DaemonSet: selects the pods to delete within maxUnavailable, or the
 * nodes that first get a second pod within maxSurge.
 * Source: rollingUpdate of pkg/controller/daemon/update.go (v1.36).
 */
import { resolveShare } from "../../../api/intstr.ts";
import type { DaemonSet, Pod } from "../../../api/types.ts";
import { type Daemon, isLeaving, type Place } from "./daemon.ts";

export interface Limits {
  readonly surge: number;
  readonly unavailable: number;
}

/** Number of nodes that can have two pods or none; percentages are rounded up. */
export function limitsOf({ spec }: DaemonSet, total: number): Limits {
  const { type = "RollingUpdate", rollingUpdate } = spec.updateStrategy ?? {};
  if (type !== "RollingUpdate") return { surge: 0, unavailable: 0 };
  const count = (share: number | string | undefined) =>
    resolveShare(share ?? 0, { total, round: "up" }) ?? 0;
  const surge = count(rollingUpdate?.maxSurge);
  const unavailable = count(rollingUpdate?.maxUnavailable);
  // A pod on a node that should have none is kept as long as percentages allow no replacement.
  const isStuck = surge === 0 && unavailable === 0 && total > 0;
  return { surge, unavailable: isStuck ? 1 : unavailable };
}

/** The old and the new pod of one node that has pods of the set, or should have. */
interface Pair {
  readonly node: string;
  readonly isWanted: boolean;
  readonly updated: Pod | undefined;
  readonly old: Pod | undefined;
  /** More than one of either; that is mended first. */
  readonly isCrowded: boolean;
}

export interface RollingWork {
  readonly create: readonly string[];
  readonly delete: readonly Pod[];
}

export function rollForward(daemon: Daemon): RollingWork {
  const wanted = daemon.complete + daemon.places.filter(({ run }) => run).length;
  const pairs = daemon.places.filter(({ run, pods }) => run || pods.length > 0)
    .map((place) => pairOf(daemon, place));
  const { surge, unavailable } = limitsOf(daemon.set, wanted);
  return surge === 0
    ? { create: [], delete: replaceable(daemon, pairs, unavailable) }
    : surgeForward(daemon, pairs, { surge, wanted });
}

function pairOf(daemon: Daemon, place: Place): Pair {
  const pods = place.pods.filter((pod) => !isLeaving(pod));
  const updated = pods.filter((pod) => daemon.isUpdated(pod));
  const old = pods.filter((pod) => !daemon.isUpdated(pod));
  return {
    node: place.node,
    isWanted: place.run,
    updated: updated[0],
    old: old[0],
    isCrowded: updated.length > 1 || old.length > 1,
  };
}

/** Old pods that are down already, and of the others as many as may be missing. */
function replaceable(daemon: Daemon, pairs: readonly Pair[], unavailable: number): Pod[] {
  const down: Pod[] = [];
  const working: Pod[] = [];
  let missing = 0;
  for (const { updated, old, isCrowded } of pairs) {
    if (isCrowded || (updated === undefined) === (old === undefined)) missing++;
    else if (updated !== undefined) missing += daemon.isAvailable(updated) ? 0 : 1;
    else if (daemon.isAvailable(old!)) working.push(old!);
    else {
      down.push(old!);
      missing++;
    }
  }
  return [...down, ...working.slice(0, Math.max(0, unavailable - missing))];
}

function surgeForward(
  daemon: Daemon,
  pairs: readonly Pair[],
  limits: { readonly surge: number; readonly wanted: number },
): RollingWork {
  const create: string[] = [];
  const candidates: string[] = [];
  const done: Pod[] = [];
  /** Outdated pods on nodes that need none. */
  const unwanted: Pod[] = [];
  let surging = 0;
  let available = daemon.complete;
  for (const { node, isWanted, updated, old, isCrowded } of pairs) {
    if (isCrowded) {
      surging++;
      continue;
    }
    const first = old ?? updated;
    if (first !== undefined && daemon.isAvailable(first)) available++;
    if (old === undefined) continue;
    if (updated !== undefined) {
      if (daemon.isAvailable(updated)) done.push(old);
      else surging++;
      continue;
    }
    if (daemon.isAvailable(old)) isWanted ? candidates.push(node) : unwanted.push(old);
    else isWanted ? create.push(node) : done.push(old);
  }
  // An unwanted pod serves until as many others are available as there should be.
  const spare = Math.max(0, available - limits.wanted);
  return {
    create: [...create, ...candidates.slice(0, Math.max(0, limits.surge - surging))],
    delete: [...done, ...unwanted.slice(0, spare)],
  };
}
