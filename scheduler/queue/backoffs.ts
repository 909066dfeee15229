/** Pods that back off, in two orders: by the end of the backoff, and as if they were active. */

import { KeyedHeap } from "../rows/heap.ts";
import { type Order, type QueuedPod, uidOf } from "./queued_pod.ts";

export class Backoffs {
  readonly #byEnd: KeyedHeap<QueuedPod>;
  readonly #byRank: KeyedHeap<QueuedPod>;
  readonly #onEnd: (uid: string) => void;

  /** @param onEnd called for each pod that is removed */
  constructor(endsFirst: Order, goesFirst: Order, onEnd: (uid: string) => void) {
    this.#byEnd = new KeyedHeap(uidOf, endsFirst);
    this.#byRank = new KeyedHeap(uidOf, goesFirst);
    this.#onEnd = onEnd;
  }

  get size(): number {
    return this.#byEnd.size;
  }

  items(): Iterable<QueuedPod> {
    return this.#byEnd.items();
  }

  get(uid: string): QueuedPod | undefined {
    return this.#byEnd.get(uid);
  }

  /** @returns the pod whose backoff ends first */
  peek(): QueuedPod | undefined {
    return this.#byEnd.peek();
  }

  /** @returns the pod that would be tried first; the backoff after an error never ends early */
  peekByRank(): QueuedPod | undefined {
    return this.#byRank.peek();
  }

  add(entry: QueuedPod): void {
    this.#byEnd.add(entry);
    if (entry.rejectedBy.size > 0) this.#byRank.add(entry);
  }

  remove(uid: string): void {
    if (this.#byEnd.remove(uid) === undefined) return;
    this.#byRank.remove(uid);
    this.#onEnd(uid);
  }
}
