/** Finds scores that the scheduler changes without notice: it clamps and truncates them. */
import { createCustomPolicy, describeError } from "../../../../scheduler/mod.ts";
import type { Plugin, SchedulingPolicy } from "../../../../scheduler/mod.ts";

/** Rounding errors up to this size don't count. */
const ROUNDING = 1e-6;

/** The scores that a run has seen so far. */
export class SeenScores {
  #clamped: number | undefined;
  #highest = 0;
  #hasFraction = false;

  add(score: number, isInRange: boolean): void {
    if (!isInRange) this.#clamped ??= score;
    if (score > this.#highest) this.#highest = score;
    if (score > 0 && score < 1) this.#hasFraction = true;
  }

  /** null = none. */
  get warning(): string | null {
    const isTruncated = this.#hasFraction && this.#highest <= 1;
    if (this.#clamped === undefined && !isTruncated) return null;
    const change = this.#clamped === undefined
      ? "all scores were between 0 and 1, and were truncated to integers of 0..100"
      : `scores such as ${this.#clamped} were clamped to 0..100`;
    return `${change}, which makes different nodes equal; scale the scores to that range`;
  }
}

/**
 * @param seen receives each score; absent = one out of range is a failure, too
 * @returns a function that returns a valid score, and throws for another one
 */
export function scoreCheckOf(seen?: SeenScores): (score: number) => number {
  return (value) => {
    const isNumber = typeof value === "number" && !Number.isNaN(value);
    const isInRange = isNumber && value >= -ROUNDING && value <= 100 + ROUNDING;
    if (isNumber && seen) seen.add(value, isInRange);
    else if (!isInRange) {
      throw new Error(`score must be a number from 0 to 100, not ${Deno.inspect(value)}`);
    }
    return value;
  };
}

/**
 * @param onProblem called if the policy fails
 * @param seen as for `scoreCheckOf`
 */
export function createCheckedPolicy(
  { filter, score, scoreRows }: SchedulingPolicy,
  onProblem: (message: string) => void,
  seen?: SeenScores,
): Plugin {
  const check = scoreCheckOf(seen);
  // `scoreRows` also scores the nodes that a filter rejected; those scores are not used.
  let verdicts: ArrayLike<number> = [];
  const plugin = createCustomPolicy({
    filter,
    score: score && ((pod, node) => check(score(pod, node))),
    scoreRows: scoreRows && ((pod, nodes, scores, from, to) => {
      scoreRows(pod, nodes, scores, from, to);
      for (let row = from; row < to; row++) if (verdicts[row] === 0) check(scores[row]);
    }),
  }, (error) => onProblem(describeError(error)));
  if (scoreRows === undefined) return plugin;
  return {
    ...plugin,
    prepareScore(cycle, feasible) {
      const scorer = plugin.prepareScore!(cycle, feasible);
      return scorer && {
        ...scorer,
        score(...args) {
          verdicts = args[1];
          scorer.score(...args);
        },
      };
    },
  };
}
