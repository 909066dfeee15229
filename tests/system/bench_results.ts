/** A check of the results of a benchmark, whose values depend on the machine. */
import assert from "node:assert/strict";
import type { DataItem } from "../../bench/result.ts";

/** Asserts the number of rows, and that each has a measured value. */
export function checkResults(items: readonly DataItem[], rows: number): void {
  assert.equal(items.length, rows);
  for (const { data, labels } of items) {
    // The kernel counts processor time in hundredths of a second; a short run may take none.
    const isTime = /^idle CPU|processor time/.test(labels.Name);
    const isMeasured = data.Average > 0 || data.Average === 0 && isTime;
    assert(Number.isFinite(data.Average) && isMeasured, `${labels.Name}: ${data.Average}`);
  }
}
