/**
 * Throttles background work on a member's thread: slices of 1 ms, with pauses of 2 ms while writes
 * are pending. It makes progress even under full load.
 */
import type { Timer } from "../../interfaces.ts";

/** Length of a slice of work, before a pause. */
const SLICE_MILLIS = 1;
/** The pause while writes are pending; otherwise it only yields for one turn. */
const REST_MILLIS = 2;

export class Pace {
  readonly #timer: Timer;
  readonly #isBusy: () => boolean;
  #sliceEnd: number;

  /** @param isBusy whether a write is pending */
  constructor(timer: Timer, isBusy: () => boolean) {
    this.#timer = timer;
    this.#isBusy = isBusy;
    this.#sliceEnd = timer.now() + SLICE_MILLIS;
  }

  /** Call between steps, each far shorter than a slice. Resolves when the next one may run. */
  async step(): Promise<void> {
    if (this.#timer.now() < this.#sliceEnd) return;
    await new Promise<void>((resolve) => {
      if (this.#isBusy()) this.#timer.after(REST_MILLIS, resolve);
      else this.#timer.soon(resolve);
    });
    this.#sliceEnd = this.#timer.now() + SLICE_MILLIS;
  }
}
