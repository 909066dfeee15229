/** Tables for a terminal. */
import { escapeControls } from "./process_output.ts";

/**
 * @param isRight whether a column is aligned to the right; default: none is
 * @returns a line for each row, with escaped control characters
 */
export function formatColumns(
  rows: readonly (readonly string[])[],
  isRight: (column: number) => boolean = () => false,
): string[] {
  const cells = rows.map((row) => row.map(escapeControls));
  const widths: number[] = [];
  for (const row of cells) {
    row.forEach(({ length }, at) => widths[at] = Math.max(widths[at] ?? 0, length));
  }
  const pad = (cell: string, at: number) =>
    isRight(at) ? cell.padStart(widths[at]) : cell.padEnd(widths[at]);
  return cells.map((row) => row.map(pad).join("  ").trimEnd());
}
