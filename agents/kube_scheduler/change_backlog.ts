/**
 * The changes that the scheduler has not applied yet, in order. They are applied in slices of time,
 * because the first list of a large cluster takes seconds.
 */
import type { Clock } from "../machine/clock.ts";
import { Fifo } from "../machine/turns/fair_queue.ts";

/** Applies changes. It can be interrupted where it yields. */
export type Steps = Generator<void, void>;

/** No pod is scheduled while changes wait, so ordinary batches should fit into one slice. */
const SLICE_MILLIS = 40;
const STEP_ITEMS = 128;

export class ChangeBacklog {
  readonly #clock: Pick<Clock, "nowMillis">;
  readonly #waiting = new Fifo<Steps>();
  #current: Steps | null = null;

  constructor(clock: Pick<Clock, "nowMillis">) {
    this.#clock = clock;
  }

  get isEmpty(): boolean {
    return this.#current === null && this.#waiting.size === 0;
  }

  add(steps: Steps): void {
    this.#waiting.add(steps);
  }

  /** Applies changes until there are none, or the slice is over. */
  runSlice(): void {
    const startedMillis = this.#clock.nowMillis();
    while (!this.isEmpty) {
      this.#current ??= this.#waiting.take();
      if (this.#current.next().done) this.#current = null;
      if (Math.abs(this.#clock.nowMillis() - startedMillis) >= SLICE_MILLIS) return;
    }
  }
}

/** Calls `apply` with consecutive parts of a list, one in each step. */
export function* inSteps<T>(items: readonly T[], apply: (part: readonly T[]) => void): Steps {
  for (let from = 0; from < items.length; from += STEP_ITEMS) {
    if (from > 0) yield;
    apply(items.slice(from, from + STEP_ITEMS));
  }
}
