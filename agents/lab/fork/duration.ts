/** PURE. The time by which a fork advances. */
import { parseDuration } from "../../api/time.ts";

export const ADVANCE_RULE = "must be a time such as 90s, 2h or 1d12h, from 0s to 31d";
const DAY_MILLIS = 86_400_000;

/** @returns milliseconds; null if the text breaks ADVANCE_RULE */
export function parseAdvance(text: string): number | null {
  const [, days, rest] = /^(?:(\d+)d)?([\d.a-z]{0,40})$/.exec(text.trim().toLowerCase()) ?? [];
  if (rest === undefined || (days === undefined && rest === "")) return null;
  const millis = Number(days ?? 0) * DAY_MILLIS + (parseDuration(rest || "0") ?? NaN) / 1e6;
  return millis <= 31 * DAY_MILLIS ? Math.round(millis) : null;
}

/** The largest unit and the next one, such as `2h`, `2h5m` or `1d3h`. */
export function formatRoughly(millis: number): string {
  const unit =
    [3_600_000, 60_000, 1000][[DAY_MILLIS, 3_600_000, 0].findIndex((it) => millis >= it)];
  return formatPassed(millis - millis % unit);
}

/** Whole seconds, such as `1d2h5m` or `0s`. */
export function formatPassed(millis: number): string {
  const seconds = Math.floor(millis / 1000);
  const parts = [seconds / 86_400, seconds / 3600 % 24, seconds / 60 % 60, seconds % 60];
  return parts.map((part, at) => part < 1 ? "" : `${Math.floor(part)}${"dhms"[at]}`).join("") ||
    "0s";
}
