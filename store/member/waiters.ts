/** A queue of callers that wait for outcomes, all with the same timeout. */

interface Waiter<Outcome> {
  readonly done: (outcome: Outcome) => void;
  readonly deadline: number;
}

export class Waiters<Outcome> {
  readonly #waiters: Waiter<Outcome>[] = [];
  #first = 0;

  /** Number of the first caller that still waits; numbers count up from 0. */
  get first(): number {
    return this.#first;
  }

  /** Number of the next caller. */
  get end(): number {
    return this.#first + this.#waiters.length;
  }

  /**
   * @param done called once
   * @param deadline milliseconds; not before that of an earlier caller
   */
  add(done: (outcome: Outcome) => void, deadline: number): void {
    this.#waiters.push({ done, deadline });
  }

  /** Calls back all with a number below `end`. */
  settle(end: number, outcome: Outcome): void {
    if (end <= this.#first) return;
    const settled = this.#waiters.splice(0, end - this.#first);
    this.#first += settled.length;
    for (const { done } of settled) done(outcome);
  }

  /** Calls back those whose deadline has passed. */
  expire(now: number, outcome: Outcome): void {
    const count = this.#waiters.findIndex(({ deadline }) => deadline > now);
    this.settle(count < 0 ? this.end : this.#first + count, outcome);
  }
}
