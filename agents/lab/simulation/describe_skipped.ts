/** Rows of a trace that were left out, for the terminal. */
import type { SkippedRow, Workload } from "./workload.ts";

/** Maximum number of listed rows; the rest are counted. */
const MAX_NAMED = 5;

export function describeSkipped(skipped: readonly SkippedRow[]): string[] {
  const lines = skipped.slice(0, MAX_NAMED).map(({ file, line, reason }) =>
    `${file}: line ${line} was skipped: ${reason}`
  );
  const more = skipped.length - lines.length;
  return more > 0 ? [...lines, `${more} more rows were skipped`] : lines;
}

/** Prints the skipped rows, the ignored columns and the assumptions of a trace. */
export function printOmissions(
  { assumptions = [] }: Workload,
  skipped: readonly SkippedRow[],
): void {
  for (const line of describeSkipped(skipped)) console.error(line);
  for (const assumption of assumptions) console.error(`note: ${assumption}`);
}
