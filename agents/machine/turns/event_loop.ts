/** The turns of the real event loop. The web UI bundles this file, so it imports no `node:` module. */
import type { EventLoop } from "./budget.ts";

/** The store commits the writes of a turn in the next one. */
const PAUSE_TURNS = 2;
/** While an immediate is pending, Deno polls sockets only in every 63rd turn. */
const TURNS_PER_POLL = 64;
/** Sockets are polled after this much work. The empty turns take about 1 % of it. */
const UNPOLLED_MILLIS = 40;

declare const setImmediate: (action: () => void) => void;

let unpolledMillis = 0;

function afterTurns(count: number, action: () => void): void {
  if (count === 0) action();
  else setImmediate(() => afterTurns(count - 1, action));
}

/** It uses no timer, which would wake an idle thread once more for each request. */
export const eventLoop: EventLoop = {
  nowMillis: () => performance.now(),
  afterTurn(action) {
    const startMillis = performance.now();
    afterTurns(PAUSE_TURNS, () => {
      unpolledMillis += performance.now() - startMillis;
      if (unpolledMillis < UNPOLLED_MILLIS) return action();
      unpolledMillis = 0;
      afterTurns(TURNS_PER_POLL, action);
    });
  },
};
