/**
 * Limits the reports of one controller's failures. Failures with the same reason in the same
 * namespace are reported immediately at first, then once a minute with their count.
 */
import type { Cancel, Clock } from "../machine/clock.ts";
import type { Failure } from "./controller.ts";
import { namespaceOfKey } from "./fair_keys.ts";

const PERIOD_MILLIS = 60_000;

interface Repeated {
  /** Failures since the last report, and the last of them. */
  readonly count: number;
  readonly key: string;
  readonly failure: Failure;
}

export class FailureLog {
  readonly #clock: Clock;
  readonly #report: (key: string, failure: Failure) => void;
  readonly #kinds = new Map<string, Repeated>();
  #cancel: Cancel | null = null;

  constructor(clock: Clock, report: (key: string, failure: Failure) => void) {
    this.#clock = clock;
    this.#report = report;
  }

  add(key: string, failure: Failure): void {
    const kind = `${namespaceOfKey(key)} ${failure.during} ${failure.reason}`;
    const known = this.#kinds.get(kind);
    this.#kinds.set(kind, { count: known === undefined ? 0 : known.count + 1, key, failure });
    if (known === undefined) this.#report(key, failure);
    this.#cancel ??= this.#clock.after(PERIOD_MILLIS, () => this.#flush());
  }

  stop(): void {
    this.#cancel?.();
  }

  #flush(): void {
    for (const [kind, { count, key, failure }] of this.#kinds) {
      if (count === 0) {
        this.#kinds.delete(kind);
        continue;
      }
      this.#kinds.set(kind, { count: 0, key, failure });
      const note = count === 1 ? "" : ` (${count} similar failures in the last minute)`;
      this.#report(key, { ...failure, message: failure.message + note });
    }
    this.#cancel = this.#kinds.size === 0
      ? null
      : this.#clock.after(PERIOD_MILLIS, () => this.#flush());
  }
}
