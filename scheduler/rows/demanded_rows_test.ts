/** Tests of the reused column of rows that match a node selector. */

import assert from "node:assert/strict";
import { demandedRows } from "./demanded_rows.ts";
import { EMPTY_NODE } from "./node_row.ts";
import { NodeTable } from "./node_table.ts";
import type { Labels } from "./pod_row.ts";

Deno.test("the column is reused only for the same selector and the same nodes", () => {
  const table = new NodeTable();
  const set = (name: string, labels: Labels) => table.setNode({ ...EMPTY_NODE, name, labels });
  const rowsOf = (nodeSelector: Labels) =>
    demandedRows(table, { nodeSelector, requiredNodeTerms: null });
  set("a", { pool: "x", disk: "ssd" });
  set("b", { pool: "x" });
  const first = rowsOf({ pool: "x" });
  assert.deepEqual([...rowsOf({ pool: "x", disk: "ssd" })], [1, 0]);
  assert.equal(rowsOf({ pool: "x" }), first);
  assert.deepEqual([...rowsOf({ pool: "x" })], [1, 1]);
  set("a", { pool: "y" });
  assert.deepEqual([...rowsOf({ pool: "x" })], [0, 1]);
  assert.deepEqual([...rowsOf({ pool: "y" })], [1, 0]);
  const withoutTerms = { nodeSelector: { pool: "y" }, requiredNodeTerms: [] };
  assert.deepEqual([...demandedRows(table, withoutTerms)], [0, 0]);
});
