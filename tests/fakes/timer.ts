/** A clock that only tests advance. */
import type { Timer } from "../../store/interfaces.ts";
import { HandClock } from "./hand_clock.ts";

export class FakeTimer implements Timer {
  readonly #clock = new HandClock(0);

  now(): number {
    return this.#clock.nowMillis();
  }

  wallNow(): number {
    return 1_700_000_000_000 + this.now();
  }

  every(intervalMillis: number, callback: () => void): () => void {
    return this.#clock.every(intervalMillis, callback);
  }

  after(delayMillis: number, callback: () => void): () => void {
    return this.#clock.after(delayMillis, callback);
  }

  /** A real turn of the event loop, so that promises settle between two pieces of work. */
  soon(callback: () => void): void {
    setTimeout(callback, 0);
  }

  /** Advances the clock; all due work settles between two moments. */
  async advance(millis: number): Promise<void> {
    const end = this.now() + millis;
    while (this.#clock.step(end)) await settle();
    await settle();
  }
}

/**
 * Lets every promise, `soon` and `nextTick` that is due run. One timer is not enough: on a busy
 * machine it is due immediately, and Deno runs it between two ticks.
 */
export async function settle(turns = 3): Promise<void> {
  for (let i = 0; i < turns; i++) await new Promise((resolve) => setTimeout(resolve, 0));
}

/** A generator of integers that repeats for one seed. */
export function seededRandom(seed: number): { nextInt(below: number): number } {
  let state = seed % 2147483646 + 1;
  return {
    nextInt(below) {
      state = (state * 48271) % 2147483647;
      return Math.floor((state - 1) / 2147483646 * below);
    },
  };
}
