/** The rows that match a pod's node selector and required node affinity. */

import type { NodeTable } from "./node_table.ts";
import { matchNodeDemand, type NodeDemand } from "./selector.ts";

/** @returns `Uint8Array[rows]`: 1 if a row has a node that matches. Not to be written. */
export function demandedRows(table: NodeTable, demand: NodeDemand): Uint8Array {
  const key = JSON.stringify(["demanded", demand.nodeSelector, demand.requiredNodeTerms]);
  return table.derived.get(key, () => {
    const rows = new Uint8Array(table.rows);
    matchNodeDemand(table, demand, rows, { from: 0, to: table.rows });
    if (table.nodeCount < table.rows) {
      for (let row = 0; row < table.rows; row++) rows[row] &= table.alive[row];
    }
    return rows;
  });
}
