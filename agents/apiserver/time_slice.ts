/**
 * Divides long work into time slices, so that no request waits for another's list. Sockets and
 * timers are polled between two slices. The clock sets their length: on a manual clock, work never
 * pauses.
 */
import type { Clock } from "../machine/clock.ts";

export type SliceClock = Pick<Clock, "sliceMillis">;

/** Well below the 10 ms for which a store member's thread may be blocked. */
const SLICE_MILLIS = 4;

/** Tasks whose time slice has ended, in the order of waiting. */
const waiting: (() => void)[] = [];
let isScheduled = false;

function schedule(): void {
  isScheduled = true;
  // Immediates would run repeatedly before sockets are polled.
  setTimeout(() => {
    isScheduled = false;
    waiting.shift()?.();
    if (waiting.length > 0 && !isScheduled) schedule();
  }, 0);
}

export class TimeSlice {
  readonly #millis: number;
  #until: number;

  constructor(clock: SliceClock) {
    this.#millis = clock.sliceMillis ?? SLICE_MILLIS;
    this.#until = performance.now() + this.#millis;
  }

  get isOver(): boolean {
    return performance.now() >= this.#until;
  }

  /** Resolves when this task's next time slice begins. */
  async next(): Promise<void> {
    await new Promise<void>((resolve) => {
      waiting.push(resolve);
      if (!isScheduled) schedule();
    });
    this.#until = performance.now() + this.#millis;
  }
}
