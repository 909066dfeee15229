/** A clock that runs in real time, except while it is held: then it moves only by `skip`. */
import { type Cancel, type Clock, systemClock, turnsOf } from "../../../machine/clock.ts";
import { ManualClock } from "../../../machine/manual_clock.ts";
import type { Turns } from "../../../machine/turns/budget.ts";

interface Timer {
  dueMillis: number;
  /** null = it fires once. */
  readonly intervalMillis: number | null;
  readonly action: () => void;
  disarm: Cancel;
}

const realMillis = () => performance.timeOrigin + performance.now();

export class SkippingClock implements Clock {
  readonly #once = new Set<Timer>();
  readonly #periodic = new Set<Timer>();
  /** Due actions of `last` that wait for the next `skip`. */
  readonly #deferred = new Set<() => void>();
  #held: ManualClock | null = null;
  #aheadMillis = 0;

  /** The same clock; while it is held, its timers get a `skip` after the others of their time. */
  readonly last: Clock = {
    nowMillis: () => this.nowMillis(),
    random: () => this.random(),
    every: (intervalMillis, action) => this.every(intervalMillis, action),
    after: (delayMillis, action) => {
      const own = () => action();
      const cancel = this.after(delayMillis, () => this.#held ? this.#deferred.add(own) : own());
      return () => {
        cancel();
        this.#deferred.delete(own);
      };
    },
  };

  /** Work does not pause while the clock is held. */
  get turns(): Turns {
    return turnsOf(this.#held ?? systemClock);
  }

  nowMillis(): number {
    return this.#held?.nowMillis() ?? realMillis() + this.#aheadMillis;
  }

  after(delayMillis: number, action: () => void): Cancel {
    return this.#add(this.#once, delayMillis, { intervalMillis: null, action });
  }

  /** While the clock is held, it fires at most once per `skip`: a month has millions of seconds. */
  every(intervalMillis: number, action: () => void): Cancel {
    return this.#add(this.#periodic, intervalMillis, { intervalMillis, action });
  }

  random(): number {
    return Math.random();
  }

  /** Stops at the next whole second, because the times in a pod's status have no fractions. */
  hold(): void {
    this.#held = new ManualClock(Math.ceil(this.nowMillis() / 1000) * 1000);
    this.#armAll();
  }

  release(): void {
    this.#aheadMillis = this.nowMillis() - realMillis();
    this.#held = null;
    this.#armAll();
    this.#fireDeferred();
  }

  /** Time of the next timer of `after` on a held clock; Infinity = none. */
  get nextMillis(): number {
    return this.#deferred.size > 0 ? this.nowMillis() : this.#held!.nextMillis;
  }

  /** Moves a held clock to a time that is not after `nextMillis`, and fires the due timers. */
  skip(toMillis: number): void {
    if (this.#deferred.size > 0) return this.#fireDeferred();
    const held = this.#held!;
    // Periodic checks must see the state that lasted until now.
    held.after(toMillis - 1 - held.nowMillis(), () => {
      for (const timer of this.#periodic) if (timer.dueMillis < toMillis) this.#fire(timer);
    });
    // A tick fires its timer synchronously.
    let fired = 0;
    for (; held.nextMillis <= toMillis; fired++) void held.tick();
    // One of the timers is that of the periodic checks.
    if (fired - 1 === this.#deferred.size) this.#fireDeferred();
  }

  #fireDeferred(): void {
    for (const action of [...this.#deferred]) if (this.#deferred.delete(action)) action();
  }

  #add(timers: Set<Timer>, delayMillis: number, rest: Pick<Timer, "action" | "intervalMillis">) {
    const timer = { ...rest, dueMillis: this.nowMillis() + delayMillis, disarm: () => {} };
    timers.add(timer);
    this.#arm(timer);
    return () => {
      timers.delete(timer);
      timer.disarm();
    };
  }

  #armAll(): void {
    for (const timer of [...this.#once, ...this.#periodic]) this.#arm(timer);
  }

  #arm(timer: Timer): void {
    timer.disarm();
    if (this.#held !== null && timer.intervalMillis !== null) return;
    const delayMillis = timer.dueMillis - this.nowMillis();
    timer.disarm = (this.#held ?? systemClock).after(delayMillis, () => this.#fire(timer));
  }

  #fire(timer: Timer): void {
    if (timer.intervalMillis === null) this.#once.delete(timer);
    else {
      timer.dueMillis = this.nowMillis() + timer.intervalMillis;
      this.#arm(timer);
    }
    timer.action();
  }
}
