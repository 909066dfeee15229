/** PURE. Counts the changes of nodes that scheduling depends on, and ignores heartbeats. */
import type { Row } from "./rows.ts";

export interface NodeChanges {
  readonly count: number;
  /** The rows at the last comparison. */
  readonly rows: readonly Row[];
}

/**
 * A list replaces only the rows that change, so the others need no comparison of their fields.
 * @param status the index of the column Status
 */
export function countChanges(last: NodeChanges, rows: readonly Row[], status: number): NodeChanges {
  const stateOf = ({ cells, labels, name, size, traits }: Row) =>
    JSON.stringify([name, cells[status], labels, size, traits?.taints]);
  const isSame = rows.length === last.rows.length &&
    rows.every((row, at) => row === last.rows[at] || stateOf(row) === stateOf(last.rows[at]));
  // The list changes its array in place.
  return { count: isSame ? last.count : last.count + 1, rows: rows.slice() };
}
