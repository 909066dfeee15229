/** Numbers in the tables of results. */

/** At most three significant digits: runs differ by more than the next one. */
export function formatNumber(value: number): string {
  if (Math.abs(value) >= 100) return Number(value.toPrecision(3)).toLocaleString("en-US");
  return value.toPrecision(Math.abs(value) >= 10 ? 3 : 2);
}

/** @param runs their lowest and highest value follow the median, if there are several */
export function formatMedian(median: number, runs: readonly number[] = [], unit = ""): string {
  const text = `${formatNumber(median)} ${unit}`.trim();
  if (runs.length < 2) return text;
  return `${text} (${formatNumber(Math.min(...runs))}–${formatNumber(Math.max(...runs))})`;
}
