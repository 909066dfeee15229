/**
 * The rows that match a pod's node selector and required node affinity. The last column is reused:
 * several plugins need it for one pod, and consecutive pods often select the same nodes.
 */

import type { NodeTable } from "./node_table.ts";
import { labelOf, matchNodeDemand, type NodeDemand } from "./selector.ts";

interface Matched {
  readonly generation: number;
  readonly demand: NodeDemand;
  readonly rows: Uint8Array;
}

const lastOf = new WeakMap<NodeTable, Matched>();

/** @returns `Uint8Array[rows]`: 1 where a row has a node that matches. Not to be written. */
export function demandedRows(table: NodeTable, demand: NodeDemand): Uint8Array {
  const last = lastOf.get(table);
  const generation = table.structureGeneration;
  if (last?.generation === generation && isSame(last.demand, demand)) return last.rows;
  const rows = new Uint8Array(table.rows);
  matchNodeDemand(table, demand, rows, { from: 0, to: table.rows });
  if (table.nodeCount < table.rows) {
    for (let row = 0; row < table.rows; row++) rows[row] &= table.alive[row];
  }
  lastOf.set(table, { generation, demand, rows });
  return rows;
}

/** Terms are compared by identity. */
function isSame(a: NodeDemand, b: NodeDemand): boolean {
  if (a.requiredNodeTerms !== b.requiredNodeTerms) return false;
  const [left, right] = [a.nodeSelector, b.nodeSelector];
  if (left === right || left === null || right === null) return left === right;
  for (const key in left) if (left[key] !== labelOf(right, key)) return false;
  for (const key in right) if (labelOf(left, key) === undefined) return false;
  return true;
}
