/**
 * V8's settings for the control plane of a run. Those of the `balsa` command favour a quick start and
 * little memory. Flags apply to the whole process, and V8 rejects cached code that was compiled with
 * others, so each change lasts only as long as it is needed.
 */
import { setFlagsFromString } from "node:v8";

export const USUAL_YOUNG_GENERATION = "--max-semi-space-size=8";
export const USUAL_OPTIMISATION = "--invocation-count-for-turbofan=12000";

/** A thread that is created meanwhile collects its young objects an eighth as often. */
export function largeYoungGeneration(): Disposable {
  return replace(
    ["--min-semi-space-size=64", "--max-semi-space-size=64"],
    ["--min-semi-space-size=0", USUAL_YOUNG_GENERATION],
  );
}

/** Functions are fully optimised after 500 calls. */
export function earlyOptimisation(): Disposable {
  return replace(
    ["--invocation-count-for-turbofan=500"],
    [USUAL_OPTIMISATION],
  );
}

/** @param usual the same flags, with the values of `agents/package/balsa` */
function replace(flags: readonly string[], usual: readonly string[]): Disposable {
  setFlagsFromString(flags.join(" "));
  return { [Symbol.dispose]: () => setFlagsFromString(usual.join(" ")) };
}
