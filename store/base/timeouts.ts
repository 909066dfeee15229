/** The time limits of many calls on one timer, which exists only while a call waits. */
import { Pending } from "./pending.ts";

type Cancel = () => void;

export interface TimeoutClock {
  /** Monotonic milliseconds. */
  now(): number;
  after(delayMillis: number, callback: () => void): Cancel;
}

export class Timeouts {
  readonly #clock: TimeoutClock;
  readonly #waiting = new Pending<{ readonly dueMillis: number; readonly expire: () => void }>();
  #timerMillis = Infinity;
  #stopTimer: Cancel | null = null;

  constructor(clock: TimeoutClock) {
    this.#clock = clock;
  }

  /** @returns cancels the wait, so that `expire` is not called */
  add(delayMillis: number, expire: () => void): Cancel {
    const dueMillis = this.#clock.now() + delayMillis;
    const cell = this.#waiting.add({ dueMillis, expire });
    if (dueMillis < this.#timerMillis) this.#setTimer(dueMillis, delayMillis);
    return () => {
      this.#waiting.delete(cell);
      if (this.#waiting.size === 0) this.#setTimer(Infinity);
    };
  }

  #setTimer(atMillis: number, delayMillis: number = atMillis - this.#clock.now()): void {
    this.#stopTimer?.();
    this.#timerMillis = atMillis;
    this.#stopTimer = atMillis === Infinity
      ? null
      : this.#clock.after(Math.max(0, delayMillis), () => this.#expire());
  }

  #expire(): void {
    // Timers can end a fraction of a millisecond early.
    const nowMillis = Math.max(this.#clock.now(), this.#timerMillis);
    let nextMillis = Infinity;
    for (const cell of this.#waiting.cells()) {
      const { dueMillis, expire } = cell.value!;
      if (dueMillis > nowMillis) nextMillis = Math.min(nextMillis, dueMillis);
      else {
        this.#waiting.delete(cell);
        expire();
      }
    }
    this.#setTimer(this.#waiting.size === 0 ? Infinity : nextMillis);
  }
}
