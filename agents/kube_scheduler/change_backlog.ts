/**
 * The changes that the scheduler has not applied yet, in order. They are applied in slices of time,
 * because the first list of a large cluster takes seconds.
 */
import type { Clock } from "../machine/clock.ts";
import { Fifo } from "../machine/turns/fair_queue.ts";
import type { SchedulerLog } from "./scheduler_log.ts";

/** Applies changes. It can be interrupted where it yields. */
export type Steps = Generator<void, void>;

/** No pod is scheduled while changes wait, so ordinary batches should fit into one slice. */
const SLICE_MILLIS = 40;
const STEP_ITEMS = 128;

export class ChangeBacklog {
  readonly #clock: Pick<Clock, "nowMillis">;
  readonly #log: SchedulerLog;
  readonly #waiting = new Fifo<Steps>();
  #current: Steps | null = null;

  constructor(clock: Pick<Clock, "nowMillis">, log: SchedulerLog) {
    this.#clock = clock;
    this.#log = log;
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
      if (this.#step(this.#current)) this.#current = null;
      if (Math.abs(this.#clock.nowMillis() - startedMillis) >= SLICE_MILLIS) return;
    }
  }

  /**
   * As in an informer's handler, an error drops the rest of its changes, but does not end the process.
   * @returns true if the steps have ended
   */
  #step(steps: Steps): boolean {
    try {
      return steps.next().done === true;
    } catch (error) {
      this.#log("the scheduler failed to apply a change", { error: (error as Error).stack });
      return true;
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
