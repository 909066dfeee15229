/**
 * Interrupts a run whose policy does not return. `Worker.terminate` does not end an endless loop,
 * but the timeout of a script does.
 */
import process from "node:process";
import { createContext, Script } from "node:vm";

/** A step exceeded the limit without using the CPU: it blocked, or the process was stopped. */
export class Suspended extends Error {}

const CALL = new Script("call()");
/** Each timeout needs a thread, so one covers all steps that begin within this time. */
const SLICE_MILLIS = 100;

/**
 * @param isRepeatable true if the caller repeats a run that might have been stopped, as by Ctrl-Z
 * @param step returns false after the last one
 * @returns the problem, "" = every step ended within the limit
 * Errors: throws Suspended, if the run is repeatable.
 */
export function stepWithin(
  limitMillis: number,
  isRepeatable: boolean,
  step: () => boolean,
): string {
  const call = () => {
    const endMillis = Date.now() + SLICE_MILLIS;
    while (step()) if (Date.now() >= endMillis) return true;
    return false;
  };
  const context = createContext({ call });
  for (let hasMore = true; hasMore;) {
    const before = process.cpuUsage();
    try {
      hasMore = CALL.runInContext(context, { timeout: limitMillis + SLICE_MILLIS });
    } catch (error) {
      if ((error as { code?: string }).code !== "ERR_SCRIPT_EXECUTION_TIMEOUT") throw error;
      const { user, system } = process.cpuUsage(before);
      const isIdle = (user + system) / 1000 < limitMillis / 100;
      if (isIdle && isRepeatable) throw new Suspended();
      return `one step of the simulation took more than ${limitMillis / 1000} s; ` +
        `check the policy for ${isIdle ? "a call that blocks" : "an endless loop"}`;
    }
  }
  return "";
}
