/** Waits for a condition that depends on real time: sockets, files, other processes. */
import { TimeLimitError } from "./time_limit.ts";

/**
 * The deadline of every wait in tests. Only a failing test waits this long; a busy machine can stall
 * a process for many seconds.
 */
export const DEADLINE_MILLIS = 120_000;

/** The deadline as a flag of kubectl. */
export const TIMEOUT = `--timeout=${DEADLINE_MILLIS / 1000}s`;

/**
 * @param pauseMillis between two checks; choose a long one if a check starts a program
 * Errors: rejects if the condition does not hold in time, or with the error of a check.
 */
export async function until(
  holds: () => boolean | Promise<boolean>,
  pauseMillis = 2,
  longestMillis = DEADLINE_MILLIS,
): Promise<void> {
  const deadline = performance.now() + longestMillis;
  while (!await holds()) {
    if (performance.now() > deadline) throw new TimeLimitError(`timed out waiting for ${holds}`);
    await new Promise((resolve) => setTimeout(resolve, pauseMillis));
  }
}

/** A check that has taken longer was waiting, and has used little processor time. */
const MAX_REST_MILLIS = 500;

/**
 * Repeats assertions until they pass.
 * @param pauseMillis at least; a slow check, such as a run of kubectl, pauses for twice its duration
 * @returns the result of the last check
 * Errors: rejects with the error of the last check if none passes in time.
 */
export async function untilPasses<T>(
  check: () => T | Promise<T>,
  pauseMillis = 100,
  longestMillis = DEADLINE_MILLIS,
): Promise<T> {
  const deadline = performance.now() + longestMillis;
  for (;;) {
    const start = performance.now();
    try {
      return await check();
    } catch (error) {
      if (performance.now() > deadline) throw error;
    }
    const restMillis = Math.min(2 * (performance.now() - start), MAX_REST_MILLIS);
    await new Promise((resolve) => setTimeout(resolve, Math.max(pauseMillis, restMillis)));
  }
}
