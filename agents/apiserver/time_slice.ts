/** Runs long loops within the thread's budget, so that no request waits for another's list. */
import { type TurnClock, turnsOf } from "../machine/clock.ts";
import type { Tenant } from "../machine/turns/budget.ts";

export type SliceClock = TurnClock;

/** Loops without a tenant, such as the encoding of responses, alternate within one share. */
const SERVER: Tenant = { user: { name: "" }, namespace: "" };

export class TimeSlice {
  readonly #clock: SliceClock;
  readonly #tenant: Tenant;

  constructor(clock: SliceClock, tenant: Tenant = SERVER) {
    this.#clock = clock;
    this.#tenant = tenant;
  }

  get isOver(): boolean {
    const turns = turnsOf(this.#clock);
    return turns.interruptsLoop?.() ?? turns.isSpent;
  }

  /** Resolves when this task's next time slice begins. */
  next(): Promise<void> {
    return turnsOf(this.#clock).next(this.#tenant);
  }
}

/** Calls `step` for 0 to `count` - 1. */
export async function forEachInSlices(
  count: number,
  clock: SliceClock,
  step: (index: number) => void,
): Promise<void> {
  const slice = new TimeSlice(clock);
  for (let index = 0; index < count; index++) {
    if (slice.isOver) await slice.next();
    step(index);
  }
}

/** Work that yields wherever it can pause. */
export type Steps<T> = Generator<void, T>;

export async function runInSlices<T>(steps: Steps<T>, clock: SliceClock): Promise<T> {
  for (const slice = new TimeSlice(clock);;) {
    if (slice.isOver) await slice.next();
    const { done, value } = steps.next();
    if (done) return value;
  }
}
