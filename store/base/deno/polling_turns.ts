/**
 * Turns of the event loop between which sockets are read. While each immediate sets another one,
 * Deno polls sockets only in about every 60th turn, so a long chain is interrupted by a timer.
 */
import { setImmediate } from "node:timers";

/** A timer takes about 1 ms, so a chain must exceed both. */
const CHAIN_MILLIS = 10;
const CHAIN_TURNS = 3;

/** @returns a function that runs its callbacks in order, each in a later turn */
export function createPollingTurns(): (callback: () => void) => void {
  let [pending, turns, startMillis] = [0, 0, 0];
  let held: (() => void)[] | null = null;
  // An immediate of its own, because a callback can continue the chain from a microtask.
  const endTurn = () => void (turns = --pending === 0 ? 0 : turns + 1);
  const schedule = (callback: () => void) => {
    if (pending++ === 0) startMillis = performance.now();
    setImmediate(callback);
    setImmediate(endTurn);
  };
  const resume = () => {
    held!.forEach(schedule);
    held = null;
  };
  return (callback) => {
    if (held === null && turns >= CHAIN_TURNS && performance.now() - startMillis >= CHAIN_MILLIS) {
      held = [];
      // Set after the pending turns, so that the thread has to wait for it.
      setImmediate(() => setTimeout(resume, 1));
    }
    if (held === null) schedule(callback);
    else held.push(callback);
  };
}
