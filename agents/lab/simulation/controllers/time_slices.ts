/**
 * The API server pauses long work by the machine's clock, which would make the order of events in a
 * simulation depend on the machine's speed.
 */

let users = 0;
let realNow = performance.now;

/** Stops `performance.now` while any such work runs. */
export async function withoutTimeSlices<T>(work: () => Promise<T>): Promise<T> {
  if (users++ === 0) {
    const stoppedMillis = performance.now();
    realNow = performance.now;
    performance.now = () => stoppedMillis;
  }
  try {
    return await work();
  } finally {
    if (--users === 0) performance.now = realNow;
  }
}
