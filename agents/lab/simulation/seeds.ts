/** PURE. Seeds as users write them, in flags and in experiment files. */

const MAX_SEEDS = 10_000;

/** @param text `42` or `42..51` */
export function parseSeeds(text: string): { value: readonly number[] } | { problem: string } {
  const match = /^(\d{1,10})(?:\.\.(\d{1,10}))?$/.exec(text);
  if (match === null) return { problem: "must be numbers such as 42 or 42..51" };
  const first = Number(match[1]);
  const last = Number(match[2] ?? first);
  if (last < first) return { problem: "must begin with the lower number" };
  if (last - first >= MAX_SEEDS) return { problem: `contains more than ${MAX_SEEDS} seeds` };
  return { value: Array.from({ length: last - first + 1 }, (_, at) => first + at) };
}
