/** A clock that runs in real time, except while it is held: then it moves only by `skip`. */
import { type Cancel, type Clock, systemClock } from "../../../machine/clock.ts";
import { ManualClock } from "../../../machine/manual_clock.ts";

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
  #held: ManualClock | null = null;
  #aheadMillis = 0;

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
  }

  /** Time of the next timer of `after` on a held clock; Infinity = none. */
  get nextMillis(): number {
    return this.#held!.nextMillis;
  }

  /** Moves a held clock to a time that is not after `nextMillis`, and fires the due timers. */
  skip(toMillis: number): void {
    const held = this.#held!;
    // Periodic checks must see the state that lasted until now.
    held.after(toMillis - 1 - held.nowMillis(), () => {
      for (const timer of this.#periodic) if (timer.dueMillis < toMillis) this.#fire(timer);
    });
    // A tick fires its timer synchronously.
    while (held.nextMillis <= toMillis) void held.tick();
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
