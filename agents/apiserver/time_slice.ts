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
let timer: ReturnType<typeof setTimeout> | undefined;

function schedule(): void {
  // Immediates would run repeatedly before sockets are polled.
  timer ??= setTimeout(() => {
    timer = undefined;
    waiting.shift()?.();
    if (waiting.length > 0) schedule();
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
      schedule();
    });
    this.#until = performance.now() + this.#millis;
  }
}

/** Calls `step` for 0 to `count` - 1, in time slices that follow each other without idle time. */
export async function forEachInSlices(
  count: number,
  clock: SliceClock,
  step: (index: number) => void,
): Promise<void> {
  const slice = new TimeSlice(clock);
  try {
    for (let index = 0; index < count; index++) {
      step(index);
      if (!slice.isOver) continue;
      await slice.next();
      // A timer takes up to 2 ms, which now pass during the slice.
      schedule();
    }
  } finally {
    if (waiting.length === 0) {
      clearTimeout(timer);
      timer = undefined;
    }
  }
}

/** Work that yields wherever it can pause. */
export type Steps<T> = Generator<void, T>;

export async function runInSlices<T>(steps: Steps<T>, clock: SliceClock): Promise<T> {
  for (const slice = new TimeSlice(clock);;) {
    const { done, value } = steps.next();
    if (done) return value;
    if (slice.isOver) await slice.next();
  }
}
