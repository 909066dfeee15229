/** Decides if the memory of a soak has levelled off. */
import { formatNumber } from "../harness/format_number.ts";
import { medianOf } from "../harness/samples.ts";

export interface Minute {
  /** From the start of the changes to the end of this minute. */
  readonly seconds: number;
  readonly memoryMb: number;
  /** Since the start of the changes. */
  readonly replacedPods: number;
}

export interface Verdict {
  readonly kind: "passed" | "failed" | "no verdict";
  readonly reason: string;
}

/**
 * After the TTL, an Event stays for up to a minute in its lease, and for five in the store's history
 * and the watch cache. Three more minutes let V8's heap and the allocator adapt to that size.
 */
const SETTLE_SECONDS = 9 * 60;
/** Covers the cycles of the store's compaction and of the garbage collector. */
const WINDOW_MINUTES = 5;
const MAX_GROWTH = 0.1;
/**
 * Less than a pod, and less than its Events. With a share of the memory alone, a leak would pass on
 * a machine that is slow enough.
 */
const MAX_MB_PER_POD = 0.001;

/**
 * Compares the first minutes in which as many Events expire as are written with the last ones.
 * @param restMb memory after the objects are deleted
 */
export function evaluateSoak(
  minutes: readonly Minute[],
  restMb: number,
  eventTtlSeconds: number,
): Verdict {
  const settledSeconds = eventTtlSeconds + SETTLE_SECONDS;
  const settled = minutes.filter((_, at) => at > 0 && minutes[at - 1].seconds >= settledSeconds);
  if (settled.length < 2 * WINDOW_MINUTES) {
    const needed = Math.ceil(settledSeconds / 60) + 2 * WINDOW_MINUTES;
    return { kind: "no verdict", reason: `this --event-ttl needs ${needed} minutes of changes` };
  }
  const windows = [settled.slice(0, WINDOW_MINUTES), settled.slice(-WINDOW_MINUTES)];
  const [first, last] = windows.map((window) => ({
    mb: medianOf(window.map(({ memoryMb }) => memoryMb)),
    pods: medianOf(window.map(({ replacedPods }) => replacedPods)),
    from: minutes.indexOf(window[0]) + 1,
  }));
  const pods = last.pods - first.pods;
  const limitMb = first.mb + Math.min(MAX_GROWTH * first.mb, MAX_MB_PER_POD * pods);
  const format = ({ from, mb }: typeof first) =>
    `${formatNumber(mb)} MB in minutes ${from} to ${from + WINDOW_MINUTES - 1}`;
  return {
    kind: pods > 0 && last.mb <= limitMb && restMb <= first.mb ? "passed" : "failed",
    reason: `${format(first)}; ${pods} replaced pods later, ${format(last)} ` +
      `(limit ${formatNumber(limitMb)}); ${formatNumber(restMb)} MB after the deletion ` +
      `(limit ${formatNumber(first.mb)})`,
  };
}
