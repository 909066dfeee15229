/**
 * All operations of the clients of one run with their results, and the order of changes on which
 * the watchers agree. Watchers that disagree about a revision fail the run immediately.
 */
import type { KvOp, KvResponse, SimChange } from "./model.ts";
import { sameChanges, show } from "./model.ts";

/** Thrown by every check of the simulation, with the violated guarantee and the observation. */
export class Violation extends Error {}

export type Outcome =
  | { readonly kind: "pending" }
  | { readonly kind: "ok"; readonly answer: KvResponse }
  /** Definitely rejected: it had no effect. */
  | { readonly kind: "refused"; readonly reason: string }
  /** Took effect, or not, or will. */
  | { readonly kind: "unknown"; readonly reason: string };

/** The client's user, while auth is enabled. */
export type User = "root" | "guest";

export interface OpRecord {
  readonly id: number;
  readonly client: number;
  readonly machine: string;
  readonly user: User;
  /** Expected result, sent with the request. */
  authRevision: number;
  readonly op: KvOp;
  /** World milliseconds. */
  readonly invoked: number;
  completed: number;
  outcome: Outcome;
}

export interface RevisionRecord {
  readonly changes: readonly SimChange[];
  /** World milliseconds at which the first watcher received it. */
  readonly firstHeard: number;
}

export class History {
  readonly ops: OpRecord[] = [];
  readonly #revisions: (RevisionRecord | undefined)[] = [];
  readonly #lastChanges = new Map<string, number>();
  #contiguous = 1;
  readonly #compactions = new Set<number>();
  /** Largest revision to which a client may have compacted. */
  compactAsked = 0;

  /** Every revision up to this one was received. */
  get contiguous(): number {
    return this.#contiguous;
  }

  get last(): number {
    return Math.max(1, this.#revisions.length - 1);
  }

  revision(revision: number): RevisionRecord | undefined {
    return this.#revisions[revision];
  }

  /** @returns the revision of a key as far as watchers know it; 0 if it does not exist */
  lastChangeOf(key: string): number {
    return this.#lastChanges.get(key) ?? 0;
  }

  /** A client requests a compaction. */
  requestCompaction(revision: number): void {
    this.#compactions.add(revision);
    this.allowCompaction(revision);
  }

  /** A member may compact to here by itself. */
  allowCompaction(revision: number): void {
    this.compactAsked = Math.max(this.compactAsked, revision);
  }

  isCompactionRequested(revision: number): boolean {
    return this.#compactions.has(revision);
  }

  begin(
    parts: { client: number; machine: string; user: User; op: KvOp; now: number },
  ): OpRecord {
    const record: OpRecord = {
      id: this.ops.length,
      client: parts.client,
      machine: parts.machine,
      user: parts.user,
      authRevision: 0,
      op: parts.op,
      invoked: parts.now,
      completed: Number.POSITIVE_INFINITY,
      outcome: { kind: "pending" },
    };
    this.ops.push(record);
    return record;
  }

  /** A watcher of all keys received all changes of one revision. */
  heard(revision: number, changes: readonly SimChange[], now: number, who: string): void {
    const known = this.#revisions[revision];
    if (known === undefined) {
      this.#revisions[revision] = { changes, firstHeard: now };
      for (const { item, type } of changes) {
        this.#lastChanges.set(item.key, type === "put" ? revision : 0);
      }
      while (this.#revisions[this.#contiguous + 1] !== undefined) this.#contiguous++;
    } else if (!sameChanges(known.changes, changes)) {
      throw new Violation(
        `members disagree about revision ${revision}: ${who} says ${show(changes)}, ` +
          `before it was ${show(known.changes)}`,
      );
    }
  }
}
