/**
 * Limits for the duration of the product's work, in tests that run beside others. There they only
 * find gross delays; `soak/time_limits_alone_test.ts` repeats these tests with the exact limits.
 */

/** Four files at a time on two cores can slow a process down by this factor. */
const BUSY_FACTOR = 5;

let isExact = false;

export function useExactTimeLimits(): void {
  isExact = true;
}

/** Call it within a test, not at the top of a module. @param millis on an idle machine */
export function timeLimit(millis: number): number {
  return isExact ? millis : BUSY_FACTOR * millis;
}
