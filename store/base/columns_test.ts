/** Tests of tables for a terminal. */
import assert from "node:assert/strict";
import { formatColumns } from "./columns.ts";

Deno.test("a column is as wide as its longest escaped cell, and lines end without spaces", () => {
  assert.deepEqual(formatColumns([["A", "B", "C"], ["a\nb", "long", ""], ["", "b"]]), [
    "A     B     C",
    "a\\nb  long",
    "      b",
  ]);
  assert.deepEqual(formatColumns([]), []);
});
