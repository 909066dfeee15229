/** Finds scores outside of 0..100, which the scheduler clamps without notice. */
import { createCustomPolicy, type SchedulingPolicy } from "../../../../scheduler/mod.ts";

type Plugin = ReturnType<typeof createCustomPolicy>;

/** Rounding errors up to this size don't count. */
const ROUNDING = 1e-6;

/**
 * @param onProblem called if the policy fails
 * @param onClamped called for a number out of range; absent = that is a failure, too
 */
export function createCheckedPolicy(
  { filter, score, scoreRows }: SchedulingPolicy,
  onProblem: (message: string) => void,
  onClamped?: (score: number) => void,
): Plugin {
  const check = (value: number): number => {
    const isNumber = typeof value === "number" && !Number.isNaN(value);
    if (isNumber && value >= -ROUNDING && value <= 100 + ROUNDING) return value;
    if (isNumber && onClamped) onClamped(value);
    else throw new Error(`score must be a number from 0 to 100, not ${Deno.inspect(value)}`);
    return value;
  };
  // `scoreRows` also scores the nodes that a filter rejected; those scores are not used.
  let verdicts: ArrayLike<number> = [];
  const plugin = createCustomPolicy({
    filter,
    score: score && ((pod, node) => check(score(pod, node))),
    scoreRows: scoreRows && ((pod, nodes, scores, from, to) => {
      scoreRows(pod, nodes, scores, from, to);
      for (let row = from; row < to; row++) if (verdicts[row] === 0) check(scores[row]);
    }),
  }, ({ message }) => onProblem(message));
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
