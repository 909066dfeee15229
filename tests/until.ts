/** Waits for a condition that depends on real time: sockets, files, other processes. */

/** Only a failing test waits this long; a busy machine can stall a process for many seconds. */
const LONGEST_MILLIS = 60_000;

/**
 * @param pauseMillis between two checks; choose a long one if a check starts a program
 * Errors: rejects if the condition does not hold within a minute.
 */
export async function until(
  holds: () => boolean | Promise<boolean>,
  pauseMillis = 2,
): Promise<void> {
  const deadline = performance.now() + LONGEST_MILLIS;
  while (!await holds()) {
    if (performance.now() > deadline) throw new Error(`timed out waiting for ${holds}`);
    await new Promise((resolve) => setTimeout(resolve, pauseMillis));
  }
}
