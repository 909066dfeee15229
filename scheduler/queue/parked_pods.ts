/**
 * Pods that wait for an event, grouped by the events that help them: an event costs one hint per
 * group, however many pods it has.
 */

import type { Plugin } from "../plugins/plugin.ts";
import type { QueuedPod } from "./queued_pod.ts";

export const FIT = "NodeResourcesFit";

/** Pods with the same hints. */
export interface Alike {
  readonly uids: ReadonlySet<string>;
  readonly first: QueuedPod;
  /** The plugins that rejected them. */
  readonly rejectors: readonly Plugin[];
  /** True if `FIT` is one of them; every deletion checks this for every group. */
  readonly isUnfit: boolean;
}

export function alikeOf(first: QueuedPod, uids = new Set([first.pod.uid])): Alike {
  const rejectors = [...first.rejectedBy].flatMap((name) => first.profile.byName.get(name) ?? []);
  return { uids, first, rejectors, isUnfit: first.rejectedBy.has(FIT) };
}

export class ParkedPods {
  /** In the order of their coming, which is that of `sinceMs`. */
  readonly #waiting = new Map<string, QueuedPod>();
  /** Held back by a gate; patience does not end that. */
  readonly #gated = new Map<string, QueuedPod>();
  readonly #alike = new Map<string, Set<string>>();
  readonly #kindOf = new Map<string, string>();
  /** The kinds that have not changed since they were listed. */
  readonly #described = new Map<string, Alike>();
  /** Null after a change; most events move no pod. */
  #listed: readonly Alike[] | null = null;
  #last: { readonly entry: QueuedPod; readonly kind: string } | null = null;

  get waitingCount(): number {
    return this.#waiting.size;
  }

  get gatedCount(): number {
    return this.#gated.size;
  }

  /** @returns all entries, in no order. */
  *items(): Iterable<QueuedPod> {
    yield* this.#waiting.values();
    yield* this.#gated.values();
  }

  get(uid: string): QueuedPod | undefined {
    return this.#waiting.get(uid) ?? this.#gated.get(uid);
  }

  /** Adds an entry as the newest. */
  park(entry: QueuedPod): void {
    this.take(entry.pod.uid);
    this.replace(entry);
  }

  /** Adds an entry; an existing one for the same pod keeps its position. */
  replace(entry: QueuedPod): void {
    const { uid } = entry.pod;
    this.#forgetKind(uid);
    (entry.gate === "" ? this.#waiting : this.#gated).set(uid, entry);
    // Equal pods are mostly rejected one after another, and then share the text and its hash.
    if (!this.#last || !isAlike(this.#last.entry, entry)) {
      this.#last = { entry, kind: kindOf(entry) };
    }
    const { kind } = this.#last;
    let uids = this.#alike.get(kind);
    if (uids === undefined) this.#alike.set(kind, uids = new Set());
    uids.add(uid);
    this.#listed = null;
    this.#kindOf.set(uid, kind);
  }

  /** Takes an entry out. */
  take(uid: string): void {
    this.#waiting.delete(uid);
    this.#gated.delete(uid);
    this.#forgetKind(uid);
  }

  /** @returns the entry that has waited longest for an event, undefined when there is none. */
  oldest(): QueuedPod | undefined {
    return this.#waiting.values().next().value;
  }

  /** @returns the pods by kind; entries may be taken out while this is walked. */
  alike(): readonly Alike[] {
    if (this.#listed !== null) return this.#listed;
    const listed: Alike[] = [];
    this.#alike.forEach((uids, kind) => {
      let alike = this.#described.get(kind);
      if (alike === undefined) {
        const [first] = uids;
        this.#described.set(kind, alike = alikeOf(this.get(first)!, uids));
      }
      listed.push(alike);
    });
    return this.#listed = listed;
  }

  #forgetKind(uid: string): void {
    const kind = this.#kindOf.get(uid);
    if (kind === undefined) return;
    this.#kindOf.delete(uid);
    this.#described.delete(kind);
    this.#listed = null;
    const uids = this.#alike.get(kind)!;
    uids.delete(uid);
    if (uids.size === 0) this.#alike.delete(kind);
  }
}

/** @returns true only if both have the same `kindOf` */
function isAlike(a: QueuedPod, b: QueuedPod): boolean {
  return a.rejectedBy === b.rejectedBy && a.pod.template === b.pod.template &&
    a.profile === b.profile && a.pod.group === b.pod.group && a.gatedBy === b.gatedBy &&
    !a.awaitedRoom === !b.awaitedRoom;
}

function kindOf({ pod, profile, rejectedBy, gatedBy, awaitedRoom }: QueuedPod): string {
  const plugins = [...rejectedBy].join() + (awaitedRoom ? "/room" : "");
  return `${profile.schedulerName}/${pod.template.id}/${pod.group}/${gatedBy}/${plugins}`;
}
