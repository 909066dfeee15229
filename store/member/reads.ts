/**
 * Linearizable reads: many share one round that confirms the leader.
 * Source: Ongaro's thesis section 6.4 (read-only queries).
 */
import type { ReadState } from "../raft/types.ts";
import type { StoreFailure } from "../mvcc/types.ts";
import { Waiters } from "./waiters.ts";

/** Called with null when reading is safe, or with why it can't be. */
export type ReadDone = (failure: StoreFailure | null) => void;

interface Round {
  readonly requestId: bigint;
  /** Number of the first read that arrived too late for it. */
  readonly end: number;
  /** When the request is repeated, as it may be lost. */
  retryAt: number;
}

export class Reads {
  readonly #retryMillis: number;
  readonly #waiters = new Waiters<StoreFailure | null>();
  #nextId: bigint;
  /** Number of the first read that is in no round yet. */
  #queuedFrom = 0;
  #round: Round | null = null;
  /** Confirmed rounds, until the member has applied their index. */
  readonly #confirmed: { readonly end: number; readonly index: number }[] = [];

  /**
   * @param firstId a number that no other member uses for its rounds
   * @param retryMillis after which an unconfirmed round is requested again
   */
  constructor(firstId: bigint, retryMillis: number) {
    this.#nextId = firstId;
    this.#retryMillis = retryMillis;
  }

  add(done: ReadDone, deadline: number): void {
    this.#waiters.add(done, deadline);
  }

  /** @returns the ID of a round to request from Raft now; null if there is none */
  nextRound(now: number): bigint | null {
    const { end } = this.#waiters;
    if (this.#round === null) {
      if (this.#queuedFrom === end) return null;
      this.#round = { requestId: this.#nextId++, end, retryAt: 0 };
      this.#queuedFrom = end;
    } else if (now < this.#round.retryAt) return null;
    this.#round.retryAt = now + this.#retryMillis;
    return this.#round.requestId;
  }

  /** The leader changed, and the new one has not received the request. */
  retryNow(): void {
    if (this.#round !== null) this.#round.retryAt = 0;
  }

  confirm({ requestId, index }: ReadState): void {
    if (this.#round?.requestId !== requestId) return;
    this.#confirmed.push({ end: this.#round.end, index });
    this.#round = null;
  }

  /** Completes every read that is confirmed up to `applied`. */
  answer(applied: number): void {
    while (this.#confirmed.length > 0 && this.#confirmed[0].index <= applied) {
      this.#waiters.settle(this.#confirmed.shift()!.end, null);
    }
  }

  /** Fails reads past their deadline. */
  expire(now: number, failure: StoreFailure): void {
    this.#waiters.expire(now, failure);
    const { first } = this.#waiters;
    this.#queuedFrom = Math.max(this.#queuedFrom, first);
    if (this.#round !== null && this.#round.end <= first) this.#round = null;
  }
}
