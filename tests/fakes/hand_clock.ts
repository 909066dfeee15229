/** A clock that tests advance. */
import { type Turns, UNLIMITED_TURNS } from "../../agents/machine/turns/budget.ts";

export class HandClock {
  /** Tests of pauses set a budget. */
  turns: Turns = UNLIMITED_TURNS;
  #now: number;
  readonly #timers = new Set<{ at: number; every: number; callback: () => void }>();

  constructor(startMillis = Date.UTC(2026, 0, 2, 3, 4, 5)) {
    this.#now = startMillis;
  }

  nowMillis(): number {
    return this.#now;
  }

  after(delayMillis: number, callback: () => void): () => void {
    return this.#add({ at: this.#now + delayMillis, every: 0, callback });
  }

  every(intervalMillis: number, callback: () => void): () => void {
    return this.#add({ at: this.#now + intervalMillis, every: intervalMillis, callback });
  }

  /** Number of pending timers. */
  get pending(): number {
    return this.#timers.size;
  }

  /** Advances time and runs the due timers, in order. */
  advance(millis: number): void {
    const end = this.#now + millis;
    while (this.step(end));
  }

  /** Runs the next timer that is due until a time. @returns false, at that time, if there is none */
  step(endMillis: number): boolean {
    const [due] = [...this.#timers].filter(({ at }) => at <= endMillis).sort((a, b) => a.at - b.at);
    this.#now = due?.at ?? endMillis;
    if (due === undefined) return false;
    if (due.every > 0) due.at += due.every;
    else this.#timers.delete(due);
    due.callback();
    return true;
  }

  /** Moves time as a machine's sleep does: each timer that fell due runs once. */
  jump(millis: number): void {
    this.#now += millis;
    for (const timer of this.#timers) if (timer.every > 0) timer.at = Math.max(timer.at, this.#now);
    this.advance(0);
  }

  #add(timer: { at: number; every: number; callback: () => void }): () => void {
    this.#timers.add(timer);
    return () => void this.#timers.delete(timer);
  }
}
