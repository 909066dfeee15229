/**
 * The code of a write does not fit into the processor's caches, but that of one stage does. So the
 * writes of one turn of the event loop start together, and each lets the others catch up after each
 * stage. That halves the time of decoding, admission and validation.
 */
import { setImmediate } from "node:timers";
import { currentWork, noteWork } from "../machine/turns/current_work.ts";

/** Further writes wait for the next turn, so that other work can run between them. */
const WRITES_PER_TURN = 64;
const NOW = Promise.resolve();

/** The groups of writes that wait for their turn, in order. */
const groups: { readonly start: PromiseWithResolvers<void>; size: number }[] = [];

const PAUSE_AFTER_MILLIS = 10;
/** Running writes of `withPauses`, and the end of their last pause. */
let [largeWrites, resumedMillis] = [0, 0];

let running = 0;
/** True if the last group had several writes; the first of the next burst then waits too. */
let wasBusy = false;

/** Starts a write after the sockets of this turn are read, unless it is alone. */
export async function inTurn<T>(write: () => Promise<T>): Promise<T> {
  try {
    if (++running > 1 || wasBusy) await gatherWrites();
    return await write();
  } finally {
    running--;
  }
}

function gatherWrites(): Promise<void> {
  if (groups.length === 0) setImmediate(startGroup);
  if (groups.length === 0 || groups.at(-1)!.size === WRITES_PER_TURN) {
    groups.push({ start: Promise.withResolvers(), size: 0 });
  }
  const group = groups.at(-1)!;
  group.size++;
  return group.start.promise;
}

function startGroup(): void {
  const { size, start } = groups.shift()!;
  wasBusy = size > 1;
  start.resolve();
  if (groups.length > 0) setImmediate(startGroup);
}

/** Runs a write whose stages are so long that other work has to run between them. */
export async function withPauses<T>(write: () => Promise<T>): Promise<T> {
  if (largeWrites++ === 0) resumedMillis = performance.now();
  try {
    return await write();
  } finally {
    largeWrites--;
  }
}

function pause(): Promise<void> {
  // Immediates would run repeatedly before sockets are polled.
  return new Promise((resolve) =>
    setTimeout(() => {
      resumedMillis = performance.now();
      resolve();
    })
  );
}

/** Resolves after the other writes have finished their current stage. */
export function nextStage(): Promise<void> {
  const work = currentWork();
  const isLong = largeWrites > 0 && performance.now() - resumedMillis >= PAUSE_AFTER_MILLIS;
  const next = isLong ? pause() : NOW;
  // This runs directly before the caller continues.
  next.then(() => noteWork(work));
  return next;
}
