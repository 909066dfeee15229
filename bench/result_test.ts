/** Tests of the update of a result by a run of some rows. */
import assert from "node:assert/strict";
import { type BenchResult, replaceRows } from "./result.ts";

const row = (Name: string, Perc50: number, more = {}) => ({
  data: { Perc50 },
  unit: "ms",
  labels: { Name, ...more },
});

Deno.test("a run of some rows keeps the others in their order, each with its commit", () => {
  const dataItems = [row("a", 1), row("b", 2), row("c", 3, { Commit: "first" })];
  const earlier = { commit: "second", dataItems } as unknown as BenchResult;
  assert.deepEqual(replaceRows(earlier, [row("d", 5), row("b", 4)]), [
    row("a", 1, { Commit: "second" }),
    row("b", 4),
    row("c", 3, { Commit: "first" }),
    row("d", 5),
  ]);
});
