/** The rows that match a pod's node selector and required node affinity. */

import type { NodeTable } from "./node_table.ts";
import { matchNodeDemand, type NodeDemand } from "./selector.ts";

const keys = new WeakMap<NodeDemand, string>();

/** @returns `Uint8Array[rows]`: 1 if a row has a node that matches. Not to be written. */
export function demandedRows(table: NodeTable, demand: NodeDemand): Uint8Array {
  let key = keys.get(demand);
  if (key === undefined) {
    key = JSON.stringify(["demanded", demand.nodeSelector, demand.requiredNodeTerms]);
    keys.set(demand, key);
  }
  return table.derived.get(key, () => {
    const rows = new Uint8Array(table.rows);
    matchNodeDemand(table, demand, rows, { from: 0, to: table.rows });
    if (table.nodeCount < table.rows) {
      for (let row = 0; row < table.rows; row++) rows[row] &= table.alive[row];
    }
    return rows;
  });
}
