/** PURE. The time by which a fork advances. */
import { parseDuration } from "../../api/time.ts";

export const ADVANCE_RULE = "must be a time such as 90s, 2h or 1d12h, and at most 31d";
const DAY_MILLIS = 86_400_000;

/** @returns milliseconds; null if the text breaks ADVANCE_RULE */
export function parseAdvance(text: string): number | null {
  const [, days, rest] = /^(?:(\d+)d)?([\d.a-z]{0,40})$/.exec(text.trim().toLowerCase()) ?? [];
  if (rest === undefined || (days === undefined && rest === "")) return null;
  const millis = Number(days ?? 0) * DAY_MILLIS + (parseDuration(rest || "0") ?? NaN) / 1e6;
  return millis <= 31 * DAY_MILLIS ? Math.round(millis) : null;
}
