/** Tables for a terminal. */
import { escapeControls } from "./process_output.ts";

/** @returns a line for each row, with left-aligned cells and escaped control characters */
export function formatColumns(rows: readonly (readonly string[])[]): string[] {
  const cells = rows.map((row) => row.map(escapeControls));
  const widths: number[] = [];
  for (const row of cells) {
    row.forEach(({ length }, at) => widths[at] = Math.max(widths[at] ?? 0, length));
  }
  return cells.map((row) => row.map((cell, at) => cell.padEnd(widths[at])).join("  ").trimEnd());
}
