/**
 * Durations of requests by type and outcome.
 * Source: etcd v3.7's `etcd_server_request_duration_seconds`.
 */
import { DurationHistogram } from "../../disk/duration_histogram.ts";
import type { Timer } from "../../interfaces.ts";
import { isMemberFailure } from "../../wire/etcd/errors.ts";
import type { RequestSeries, WireCommand } from "../../wire/etcd/member_api.ts";

type RequestType = WireCommand | "range" | "readonlyTxn";

export class RequestDurations {
  readonly #timer: Timer;
  /** Milliseconds; -1 after the code that read it has run to its end. */
  #nowMillis = -1;
  readonly #forgetNow = () => void (this.#nowMillis = -1);
  readonly #succeeded = new Map<RequestType, DurationHistogram>();
  readonly #failed = new Map<RequestType, DurationHistogram>();
  /** A read of one key without a wait counts as 0 s: reading the clock would be much of its cost. */
  readonly ranges: DurationHistogram = histogramOf(this.#succeeded, "range");

  constructor(timer: Timer) {
    this.#timer = timer;
  }

  /** @returns `done`, which also records the time from now until it is called */
  timed<T extends object>(type: RequestType, done: (result: T) => void): (result: T) => void {
    const startMillis = this.#now();
    return (result) => {
      const isFailed = "kind" in result && isMemberFailure(result as { kind: string });
      histogramOf(isFailed ? this.#failed : this.#succeeded, type)
        .observe((this.#now() - startMillis) / 1000);
      done(result);
    };
  }

  /** The requests of one read share a start, and the responses of one batch share an end. */
  #now(): number {
    if (this.#nowMillis < 0) {
      this.#nowMillis = this.#timer.now();
      queueMicrotask(this.#forgetNow);
    }
    return this.#nowMillis;
  }

  read(): RequestSeries[] {
    return [this.#succeeded, this.#failed].flatMap((series) =>
      [...series].map(([type, histogram]) => ({
        type: (/^(user|role)/.test(type) ? "Auth" : "") + type[0].toUpperCase() + type.slice(1),
        isSuccess: series === this.#succeeded,
        histogram,
      }))
    );
  }
}

function histogramOf(
  series: Map<RequestType, DurationHistogram>,
  type: RequestType,
): DurationHistogram {
  let histogram = series.get(type);
  if (histogram === undefined) series.set(type, histogram = new DurationHistogram());
  return histogram;
}
