/** Processor time, and a hash of what was decided. */

const PAUSE = new Int32Array(new SharedArrayBuffer(4));

/** Processor time of this thread, milliseconds; wall time if the system does not report it. */
export function cpuMillis(): number {
  // Linux updates the time only at its ticks, and when the thread pauses.
  Atomics.wait(PAUSE, 0, 0, 0.1);
  try {
    return Number(Deno.readTextFileSync("/proc/thread-self/schedstat").split(" ")[0]) / 1e6;
  } catch {
    return performance.now();
  }
}

/** @returns the FNV-1a hash after more text */
export function mix(hash: number, text: string): number {
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 16777619);
  return hash >>> 0;
}
