/**
 * Guarantees of watches: events in order, each once, none missing, whole revisions, correct
 * progress. A gap is valid only after a notice of the compaction.
 * Source: https://etcd.io/docs/v3.6/learning/api_guarantees/ (ordered, unique, reliable, atomic,
 * resumable, bookmarkable).
 */
import type { StoreEvent, WatchNotice } from "../../../store/mod.ts";
import { type History, Violation } from "./history.ts";
import { isInRange, sameItem, show, type SimChange, toChange } from "./model.ts";

export interface WatchPlan {
  readonly from: string;
  readonly end: string;
  /** First revision that must be delivered. */
  readonly start: number;
  readonly prevKv: boolean;
  readonly noPut: boolean;
  readonly noDelete: boolean;
}

/** One watch on one member, from its start to its end. */
export class WatchLog {
  readonly who: string;
  readonly plan: WatchPlan;
  readonly #history: History;
  readonly #now: () => number;
  readonly #isObserver: boolean;
  readonly #heard: SimChange[] = [];
  /** A progress notice has covered everything up to this revision. */
  #complete: number;
  #lastRevision = 0;
  /** Why it ended: null while it runs. */
  ended: string | null = null;
  compactedTo = 0;
  /** When the pending progress request was sent, world milliseconds; -1 = none. */
  progressAskedAt = -1;
  progressNotices = 0;

  /** @param parts.isObserver receives every key and so provides the history */
  constructor(
    parts: {
      who: string;
      plan: WatchPlan;
      history: History;
      now: () => number;
      isObserver: boolean;
    },
  ) {
    this.who = parts.who;
    this.plan = parts.plan;
    this.#history = parts.history;
    this.#now = parts.now;
    this.#isObserver = parts.isObserver;
    this.#complete = parts.plan.start - 1;
  }

  /** The revision from which this watch is resumed on another member. */
  get resumeAt(): number {
    return Math.max(this.#complete + 1, this.plan.start);
  }

  get eventCount(): number {
    return this.#heard.length;
  }

  notice(notice: WatchNotice): void {
    if (this.ended !== null) throw this.#broken(`receives ${show(notice)} after its end`);
    switch (notice.kind) {
      case "events":
        return this.#events(notice.events, notice.revision);
      case "progress":
        return this.#progress(notice.revision);
      case "compacted":
        if (notice.compactRevision > this.#history.compactAsked) {
          throw this.#broken(`receives an unrequested compaction to ${notice.compactRevision}`);
        }
        if (notice.compactRevision <= this.#complete) {
          throw this.#broken(`is ended by a compaction of what it has heard`);
        }
        this.compactedTo = notice.compactRevision;
        this.ended = "compacted";
        return;
      case "cancelled":
        this.ended = notice.reason;
    }
  }

  #events(events: readonly StoreEvent[], revision: number): void {
    const changes = events.map(toChange);
    if (changes.length === 0) throw this.#broken("receives a response without events");
    let group: SimChange[] = [];
    for (const change of changes) {
      const { mod } = change.item;
      if (mod > revision) throw this.#broken(`receives ${mod} in a notice of ${revision}`);
      if (mod <= this.#complete) {
        throw this.#broken(`receives ${mod} again, after all events to ${this.#complete}`);
      }
      if (mod < this.#lastRevision) {
        throw this.#broken(`receives ${mod} after ${this.#lastRevision}`);
      }
      if (group.length > 0 && group[0].item.mod !== mod) {
        this.#whole(group);
        group = [];
      }
      this.#lastRevision = mod;
      group.push(change);
      this.#heard.push(change);
    }
    this.#whole(group);
    this.#complete = this.#lastRevision;
  }

  #whole(group: readonly SimChange[]): void {
    if (!this.#isObserver) return;
    this.#history.heard(group[0].item.mod, group, this.#now(), this.who);
  }

  #progress(revision: number): void {
    this.progressAskedAt = -1;
    this.progressNotices++;
    if (revision < this.#complete) {
      throw this.#broken(`receives progress ${revision} behind ${this.#complete}`);
    }
    this.#complete = revision;
  }

  /** Compares the received events with the agreed history, once that is complete. */
  check(): void {
    const { plan } = this;
    let at = 0;
    for (let revision = Math.max(2, plan.start); revision <= this.#complete; revision++) {
      const record = this.#history.revision(revision);
      if (record === undefined) {
        throw this.#broken(`received revision ${revision}, which no other client saw`);
      }
      for (const change of record.changes) {
        if (!this.#wants(change)) continue;
        const heard = this.#heard[at++];
        if (heard?.type !== change.type || !sameItem(heard.item, change.item)) {
          throw this.#broken(`heard ${show(heard ?? null)} instead of ${show(change)}`);
        }
        // A compaction can remove the value that preceded the last revision that it keeps.
        const mayLack = heard.prev === null && revision <= this.#history.compactAsked;
        if (plan.prevKv && !mayLack && !sameItem(heard.prev, change.prev)) {
          throw this.#broken(`heard ${show(heard.prev)} before ${show(change)}`);
        }
      }
    }
    if (at < this.#heard.length) {
      throw this.#broken(`heard ${show(this.#heard[at])} out of nowhere`);
    }
  }

  /** At the end of a run: a watch on a member at `revision` has received everything up to it. */
  checkCaughtUp(revision: number): void {
    if (this.ended !== null || this.plan.start > revision) return;
    if (this.progressAskedAt >= 0) throw this.#broken("got no requested progress notification");
    if (this.#complete < revision) {
      throw this.#broken(`received all events to ${this.#complete}, the store is at ${revision}`);
    }
  }

  #wants(change: SimChange): boolean {
    const { plan } = this;
    if (change.type === "put" ? plan.noPut : plan.noDelete) return false;
    return isInRange(change.item.key, plan.from, plan.end);
  }

  #broken(what: string): Violation {
    return new Violation(`watch ${this.who} ${show(this.plan)} ${what}`);
  }
}
