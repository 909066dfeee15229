/**
 * The recent changes of one resource, oldest first, for watches that resume from a revision. It is
 * limited in changes, bytes and age; beyond a limit, it drops the oldest changes and raises its floor.
 */
import type { Change } from "./stored_object.ts";
import { firstPassed } from "../../api/lists.ts";

/** With a trim per minute, changes are retained as long as etcd retains them for Kubernetes. */
const RETAINED_TRIMS = 5;
/** Number of changes that are retained at any age; the minimum capacity of upstream's watch cache. */
const RETAINED_CHANGES = 100;

export class ChangeRing {
  /** The slots before `#start` are empty. */
  #slots: (Change | undefined)[] = [];
  #start = 0;
  #bytes = 0;
  readonly #maxBytes: number;
  /** Every change after this revision is still here. */
  #floor: number;
  /** Newest revision at each of the last calls of `trim`, oldest first. */
  #trimmedAt: number[] = [];

  /**
   * @param capacity maximum number of changes
   * @param floor revision of the state before the first change
   * @param maxBytes maximum of the changes' stored bytes; the newest change can exceed it
   */
  constructor(readonly capacity: number, floor: number, maxBytes: number = Infinity) {
    this.#floor = floor;
    this.#maxBytes = maxBytes;
  }

  /** The oldest revision from which a watch can resume. */
  get floor(): number {
    return this.#floor;
  }

  get length(): number {
    return this.#slots.length - this.#start;
  }

  push(change: Change): void {
    this.#slots.push(change);
    this.#bytes += sizeOf(change);
    while (this.length > this.capacity || (this.#bytes > this.#maxBytes && this.length > 1)) {
      this.#deleteOldest();
    }
  }

  /** Deletes all changes; those up to `floor` are no longer available. */
  reset(floor: number): void {
    for (const change of this.#slots) change?.event.stored.settle();
    this.#slots = [];
    this.#start = 0;
    this.#bytes = 0;
    this.#floor = floor;
    this.#trimmedAt = [];
  }

  /** Calls `visit` for each change since the last `trim`. */
  visitNew(visit: (change: Change) => void): void {
    this.replayAfter(Math.max(this.#trimmedAt.at(-1) ?? 0, this.#floor), visit);
  }

  /**
   * Deletes expired changes, and the oldest ones until the stored bytes of the others fit, except
   * those that were added since the last call: as this is called with each bookmark, a watch that
   * has received the newest bookmark can resume, unless `push` has exceeded a limit since.
   * @param bytes limit for the stored bytes of all changes
   */
  trim(bytes: number): void {
    const marks = this.#trimmedAt;
    const last = marks.at(-1) ?? 0;
    const expired = marks.length < RETAINED_TRIMS ? 0 : marks.shift()!;
    while (this.#bytes > bytes && this.#at(0).revision <= last) this.#deleteOldest();
    while (this.length > RETAINED_CHANGES && this.#at(0).revision <= expired) this.#deleteOldest();
    marks.push(this.length > 0 ? this.#at(this.length - 1).revision : this.#floor);
  }

  /** Deletes the oldest changes until the stored bytes of the others fit, however new they are. */
  shrink(bytes: number): void {
    while (this.#bytes > bytes) this.#deleteOldest();
  }

  /**
   * Calls `visit` for each change after `revision`, in order.
   * @returns false if some of them are no longer available
   */
  replayAfter(revision: number, visit: (change: Change) => void): boolean {
    if (revision < this.#floor) return false;
    for (let i = this.#firstAfter(revision); i < this.length; i++) visit(this.#at(i));
    return true;
  }

  #deleteOldest(): void {
    const oldest = this.#at(0);
    oldest.event.stored.settle();
    this.#floor = oldest.revision;
    this.#bytes -= sizeOf(oldest);
    this.#slots[this.#start++] = undefined;
    if (this.#start <= this.length) return;
    this.#slots = this.#slots.slice(this.#start);
    this.#start = 0;
  }

  #at(index: number): Change {
    return this.#slots[this.#start + index]!;
  }

  #firstAfter(revision: number): number {
    return firstPassed(this.length, (at) => this.#at(at).revision > revision);
  }
}

/** A change that makes an object small retains the large version. */
export function sizeOf({ event, previous }: Change): number {
  return Math.max(event.stored.size, previous?.size ?? 0);
}
