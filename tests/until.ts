/** Waits for a condition that depends on real time: sockets, files, other processes. */

/** Only a failing test waits this long; a busy machine can stall a process for many seconds. */
const LONGEST_MILLIS = 60_000;

/**
 * @param pauseMillis between two checks; choose a long one if a check starts a program
 * Errors: rejects if the condition does not hold in time, or with the error of a check.
 */
export async function until(
  holds: () => boolean | Promise<boolean>,
  pauseMillis = 2,
  longestMillis = LONGEST_MILLIS,
): Promise<void> {
  const deadline = performance.now() + longestMillis;
  while (!await holds()) {
    if (performance.now() > deadline) throw new Error(`timed out waiting for ${holds}`);
    await new Promise((resolve) => setTimeout(resolve, pauseMillis));
  }
}

/**
 * Repeats assertions until they pass.
 * @returns the result of the last check
 * Errors: rejects with the error of the last check if none passes in time.
 */
export async function untilPasses<T>(
  check: () => T | Promise<T>,
  pauseMillis = 100,
  longestMillis = LONGEST_MILLIS,
): Promise<T> {
  const deadline = performance.now() + longestMillis;
  for (;;) {
    try {
      return await check();
    } catch (error) {
      if (performance.now() > deadline) throw error;
    }
    await new Promise((resolve) => setTimeout(resolve, pauseMillis));
  }
}
