/** The passing of time in a run. All parts of the cluster, the load and the meters use it. */
import type { Handler } from "../../apiserver/pipeline/pipeline.ts";
import { type Clock, systemClock } from "../../machine/clock.ts";
import type { RunPlan } from "./run_plan.ts";

export interface Pace {
  readonly clock: Clock;
  /** Monotonic time of `clock`, from any origin. */
  nowMicros(): number;
  /** Wraps the handler of all requests over HTTPS, which only the scheduler's programs send. */
  intercept(handle: Handler): Handler;
  /** Awaits work that sleeps on `clock`. Errors: those of `work`. */
  drive<T>(work: Promise<T>): Promise<T>;
}

const REAL_TIME: Pace = {
  clock: systemClock,
  nowMicros: () => Math.round(performance.now() * 1000),
  intercept: (handle) => handle,
  drive: (work) => work,
};

export function paceOf(_plan: RunPlan): Pace {
  return REAL_TIME;
}
