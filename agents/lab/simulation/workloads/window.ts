/** PURE. Consecutive jobs of a trace, as studies of batch queues sample them. */
import type { Parsed } from "../../../../store/base/flags/flag_table.ts";
import { StartupError } from "../../../machine/startup_error.ts";
import { linkedGroups } from "../engine/dependencies.ts";
import { SeededRandom } from "../random.ts";
import type { Workload } from "../workload.ts";

export interface JobWindow {
  readonly jobs: number;
  /** The number of jobs before the window of seed 1, 2 and so on; empty = each seed draws it. */
  readonly starts: readonly number[];
}

/** @param text `1024` or `1024@0,5000` */
export function parseWindow(text: string): Parsed<JobWindow> {
  const [, jobs, starts] = /^([1-9]\d{0,8})(?:@(\d{1,9}(?:,\d{1,9})*))?$/.exec(text) ?? [];
  if (jobs === undefined) {
    return { problem: "must be a number of jobs such as 1024, or with starts such as 1024@0,5000" };
  }
  return { value: { jobs: Number(jobs), starts: starts?.split(",").map(Number) ?? [] } };
}

export function formatWindow({ jobs, starts }: JobWindow): string {
  return starts.length === 0 ? `${jobs}` : `${jobs}@${starts.join(",")}`;
}

/**
 * The jobs keep their times. Jobs that depend on each other count as one.
 * Errors: throws StartupError if the trace has no such window.
 */
export function withWindow(trace: Workload, window: JobWindow, seed: number): Workload {
  const { jobs, starts } = window;
  const fail = (reason: string) => new StartupError(`window ${formatWindow(window)}: ${reason}`);
  if (trace.nodeChanges?.length || trace.isRecorded) {
    throw fail("the workload is a recording, or its nodes change; use a trace with --nodes");
  }
  if (starts.length > 0 && starts[seed - 1] === undefined) {
    throw fail(`it has no start for seed ${seed}; use the seeds 1..${starts.length}`);
  }
  const all = linkedGroups(trace.pods);
  const places = Math.max(1, all.length - jobs + 1);
  const start = starts[seed - 1] ?? new SeededRandom(seed).below(places);
  if (start + jobs > all.length) throw fail(`the workload has only ${all.length} jobs`);
  const chosen = new Set(all.slice(start, start + jobs).flat());
  const pods = trace.pods.filter((pod) => chosen.has(pod));
  return { ...trace, pods, isSampled: jobs < all.length };
}
