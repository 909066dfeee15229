/** PURE. The metric that ranks policies, and that curves show, unless the user names another. */
import type { Sampling } from "../../workloads/changes/resample.ts";

/** The metrics of jobs count those that end, so a workload without ends is ranked by its pods. */
export function defaultMetric(workloads: readonly Sampling[]): string {
  const timed = workloads.filter(({ demandPercent }) => demandPercent === null);
  if (timed.length === 0) return "gpu_allocated_percent";
  const hasJobs = timed.every(({ trace }) => trace.pods.some((it) => it.durationMillis !== null));
  return hasJobs ? "job_waiting_mean_seconds" : "waiting_mean_seconds";
}
