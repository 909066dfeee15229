/** The rules for the starts and ends of pods, which differ between traces and recordings. */
import type { PodSpecRow } from "../../../../scheduler/mod.ts";
import type { ReplayComparison } from "../../workloads/recording/compare_replay.ts";
import type { Workload } from "../../workload.ts";
import type { PodTimes, TimesResult } from "./pod_times.ts";

export interface RecordedResult {
  /** Pods that were deleted before their first start; absent = none. */
  readonly cancelled?: number;
  /** Only for the policy `default`, on an unchanged recording. */
  readonly replay?: ReplayComparison;
}

/** Pods are identified by their index in the workload. */
export interface PodLives {
  /** The spec with which it is scheduled now. */
  specOf(at: number): PodSpecRow;
  /** True if its end does not depend on its start. */
  hasFixedEnd(at: number): boolean;
  arrive(at: number): void;
  evict(at: number): void;
  /** A victim with `graceMillis` begins to terminate. */
  beginGrace(at: number, nowMillis: number): void;
  end(at: number, nowMillis: number): void;
  result(policy: string, times: TimesResult): RecordedResult;
}

/** A pod of a trace keeps its spec, and ends when its work is done. */
export function livesOfTrace({ pods }: Workload, times: PodTimes): PodLives {
  return {
    specOf: (at) => pods[at].spec,
    hasFixedEnd: () => false,
    arrive() {},
    evict() {},
    beginGrace(at) {
      throw new Error(`pod ${pods[at].name} has a grace period, but is not of a recording`);
    },
    end: (at, nowMillis) => times.end(at, nowMillis),
    result: () => ({}),
  };
}
