/** The work of a job over its starts and stops, with the costs of checkpoints and restarts. */
import type { Costs } from "../host.ts";

/** Work is measured as run time with the requested pods. */
export interface Progress {
  /** Of the last start; null = it never ran. */
  readonly startMillis: number | null;
  /** Time on nodes before the current run. */
  readonly ranMillis: number;
  /** Work before the current run. */
  readonly doneMillis: number;
  /** Work in the last checkpoint. */
  readonly savedMillis: number;
  /** End of the delay of the current run; Infinity = it is paused. */
  readonly worksFromMillis: number;
  /** Work per time; 0 = it is not running. */
  readonly rate: number;
  /** Delay of the next start. */
  readonly owedMillis: number;
}

export const NO_PROGRESS: Progress = {
  startMillis: null,
  ranMillis: 0,
  doneMillis: 0,
  savedMillis: 0,
  worksFromMillis: 0,
  rate: 0,
  owedMillis: 0,
};

/** After a "failure" the job has only its periodic checkpoints. */
export type StopReason = "failure" | "evict" | "migrate" | "resize" | "end";

export function doneAt(progress: Progress, nowMillis: number): number {
  return progress.doneMillis + Math.max(0, nowMillis - progress.worksFromMillis) * progress.rate;
}

export function ranAt(progress: Progress, nowMillis: number): number {
  const { ranMillis, startMillis, rate, worksFromMillis } = progress;
  if (rate === 0 || worksFromMillis === Infinity) return ranMillis;
  return ranMillis + nowMillis - startMillis!;
}

export function paused(before: Progress, nowMillis: number): Progress {
  const [ranMillis, doneMillis] = [ranAt(before, nowMillis), doneAt(before, nowMillis)];
  return { ...before, ranMillis, doneMillis, worksFromMillis: Infinity };
}

export function unpaused(before: Progress, nowMillis: number): Progress {
  const ranMillis = before.ranMillis - (nowMillis - before.startMillis!);
  return { ...before, ranMillis, worksFromMillis: nowMillis };
}

/** @returns the time at which a running job has done an amount of work */
export function finishOf(progress: Progress, workMillis: number): number {
  return progress.worksFromMillis + Math.max(0, workMillis - progress.doneMillis) / progress.rate;
}

/** Like `finishOf`, but late enough that rounding does not leave `doneAt` just short. */
export function reachOf(progress: Progress, workMillis: number): number {
  let atMillis = finishOf(progress, workMillis);
  let step = Math.max(1, Math.abs(atMillis)) * Number.EPSILON;
  for (; doneAt(progress, atMillis) < workMillis; step *= 2) atMillis += step;
  return atMillis;
}

/**
 * The time for periodic checkpoints is spread evenly over the run.
 * @param share its running pods, divided by those that it requests
 */
export function started(
  before: Progress,
  nowMillis: number,
  share: number,
  costs: Costs,
): Progress {
  // A stop during the delay of the first start must not cancel the rest of it.
  const unpaidMillis = Math.max(0, (costs.firstStartMillis ?? 0) - Math.max(0, before.ranMillis));
  return {
    startMillis: nowMillis,
    ranMillis: before.ranMillis,
    doneMillis: before.doneMillis,
    savedMillis: before.savedMillis,
    worksFromMillis: nowMillis + unpaidMillis + before.owedMillis,
    rate: rateOf(share, costs),
    owedMillis: 0,
  };
}

function rateOf(speed: number, costs: Costs): number {
  return speed / (1 + costs.checkpointMillis / costs.checkpointEveryMillis);
}

/**
 * @param speed replaces the `share` of a running job from now on
 * @returns `before` if the job has that speed
 */
export function withSpeed(
  before: Progress,
  nowMillis: number,
  speed: number,
  costs: Costs,
): Progress {
  const rate = rateOf(speed, costs);
  if (rate === before.rate) return before;
  const worksFromMillis = Math.max(nowMillis, before.worksFromMillis);
  return { ...before, doneMillis: doneAt(before, nowMillis), worksFromMillis, rate };
}

export function stopped(
  before: Progress,
  nowMillis: number,
  reason: StopReason,
  costs: Costs,
): Progress {
  const { checkpointEveryMillis: every, checkpointMillis, savesOnEviction } = costs;
  const done = doneAt(before, nowMillis);
  const periodic = every === Infinity ? 0 : Math.floor(done / every) * every;
  const lastSaved = Math.max(before.savedMillis, periodic);
  const continues = reason === "resize" || reason === "end";
  const saves = !continues && reason !== "failure" && savesOnEviction && done > lastSaved;
  const { migrationMillis, resizeMillis = migrationMillis, restartMillis } = costs;
  const delayMillis = reason === "resize"
    ? resizeMillis
    : reason === "migrate"
    ? migrationMillis
    : restartMillis;
  return {
    startMillis: before.startMillis,
    ranMillis: ranAt(before, nowMillis),
    doneMillis: saves || continues ? done : lastSaved,
    savedMillis: saves ? done : lastSaved,
    worksFromMillis: 0,
    rate: 0,
    owedMillis: delayMillis + (saves ? checkpointMillis : 0),
  };
}
