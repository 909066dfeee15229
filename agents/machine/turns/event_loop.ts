/** The turns of the real event loop. The web UI bundles this file, so it imports no `node:` module. */
import type { EventLoop } from "./budget.ts";

/** Shorter than the budget, so that the thread is not idle between two full turns. */
const TIMER_MILLIS = 2;
/** A timer of an idle thread is late by less than this. */
const PUNCTUAL_MILLIS = 2;
/** The total lateness of timers after which sockets must be polled. */
const UNPOLLED_MILLIS = 15;
/**
 * While an immediate is pending, as with a busy store, Deno polls sockets only in every 63rd turn,
 * even if timers fire. That many empty turns take less time than waiting for a new timer.
 */
const TURNS_PER_POLL = 64;

declare const setImmediate: (action: () => void) => void;

let unpolledMillis = 0;

function afterEmptyTurns(count: number, action: () => void): void {
  if (count === 0) action();
  else setImmediate(() => afterEmptyTurns(count - 1, action));
}

export const eventLoop: EventLoop = {
  nowMillis: () => performance.now(),
  afterTurn(action) {
    const dueMillis = performance.now() + TIMER_MILLIS;
    setTimeout(() => {
      const lateMillis = performance.now() - dueMillis;
      if (lateMillis >= PUNCTUAL_MILLIS) unpolledMillis += lateMillis;
      if (unpolledMillis < UNPOLLED_MILLIS) return action();
      unpolledMillis = 0;
      afterEmptyTurns(TURNS_PER_POLL, action);
    }, TIMER_MILLIS);
  },
};
