/**
 * The work that can be tried now: active pods and woken lines. It is tried by rank, but work that
 * has failed since other work of its priority became ready is deferred until that has had its turn.
 * Otherwise the head of a slow backlog would be ready again before its tail is reached.
 */

import { KeyedHeap } from "../rows/heap.ts";
import type { Line } from "./lines.ts";
import type { Order, QueuedPod } from "./queued_pod.ts";

/** An active pod, or a woken line with its first pod at the time when it was ranked. */
export interface Turn {
  readonly first: QueuedPod;
  readonly line: Line | null;
  readonly readyMs: number;
  /** As of `QueuedPod`. Never after `readyMs`, so the oldest turn is never deferred. */
  readonly countedMs: number;
}

type Turns = KeyedHeap<Turn, Line | string>;

export class ReadyPods {
  /** Active pods, without those in lines. */
  size = 0;
  /** Each turn is in one of these two. */
  readonly #byRank: Turns;
  readonly #deferred: Turns = turnsBy((turn) => turn.countedMs);
  /** An index of all turns. */
  readonly #byAge: Turns = turnsBy((turn) => turn.readyMs);

  constructor(before: Order) {
    this.#byRank = new KeyedHeap(keyOf, (a, b) => before(a.first, b.first));
  }

  /** Since when work of the highest ready priority has been ready; Infinity = none is. */
  get oldestMs(): number {
    return this.#byAge.peek()?.readyMs ?? Infinity;
  }

  get hasDeferred(): boolean {
    return this.#deferred.size > 0;
  }

  *items(): Iterable<QueuedPod> {
    for (const { first, line } of this.#byAge.items()) if (line === null) yield first;
  }

  get(uid: string): QueuedPod | undefined {
    return this.#byAge.get(uid)?.first;
  }

  add(entry: QueuedPod): void {
    this.remove(entry.pod.uid);
    this.#insert(entry, null, entry.activeMs!, entry.countedMs!);
    this.size++;
  }

  remove(uid: string): void {
    if (this.removeTurn(uid)) this.size--;
  }

  addLine(line: Line): void {
    const first = line.pods.peek()!;
    const { sinceMs, countedMs } = line.wake!;
    this.removeTurn(line);
    this.#insert(first, line, sinceMs, Math.max(countedMs, first.countedMs!));
  }

  /** @returns false if there was none */
  removeTurn(key: Line | string): boolean {
    if (this.#byAge.remove(key) === undefined) return false;
    if (this.#byRank.remove(key) === undefined) this.#deferred.remove(key);
    return true;
  }

  /** @returns the next turn, without removing it */
  next(): Turn | undefined {
    for (let oldest; (oldest = this.#byAge.peek()) !== undefined;) {
      const deferred = this.#deferred.peek();
      if (deferred?.first.priority === oldest.first.priority) {
        if (deferred.countedMs <= oldest.readyMs) {
          this.#byRank.add(this.#deferred.pop()!);
          continue;
        }
      }
      const turn = this.#byRank.peek()!;
      if (turn.line !== null && turn.first !== turn.line.pods.peek()) this.addLine(turn.line);
      else if (turn.countedMs > oldest.readyMs) this.#deferred.add(this.#byRank.pop()!);
      else return turn;
    }
    return undefined;
  }

  #insert(first: QueuedPod, line: Line | null, sinceMs: number, countedMs: number): void {
    // The clock can be set back.
    const turn = { first, line, readyMs: Math.max(sinceMs, countedMs), countedMs };
    this.#byAge.add(turn);
    this.#byRank.add(turn);
  }
}

function keyOf({ first, line }: Turn): Line | string {
  return line ?? first.pod.uid;
}

/** @returns turns by priority, then by a time */
function turnsBy(timeOf: (turn: Turn) => number): Turns {
  return new KeyedHeap(keyOf, (a, b) => {
    const higher = a.first.priority - b.first.priority;
    return higher === 0 ? timeOf(a) < timeOf(b) : higher > 0;
  });
}
