/** Tests that the rows of a census's group behave as a sorted array. */
import assert from "node:assert/strict";
import fc from "fast-check";
import { type Sortable, SortedRows } from "./sorted_rows.ts";

Deno.test("sorted rows equal a sorted array while ranges are added and deleted", () => {
  const position = fc.integer({ min: -2_000, max: 2_000 });
  const change = fc.record({
    adds: fc.boolean(),
    start: position,
    count: fc.nat(600),
    end: position,
  });
  const check = fc.property(fc.noBias(fc.array(change)), (changes) => {
    const rows = new SortedRows<Sortable>();
    const expected: Sortable[] = [];
    let arrival = 0;
    for (const { adds, start, count, end } of changes) {
      if (adds) {
        const added = Array.from({ length: count }, (_, at) => ({
          rank: start + 2 * at,
          arrival: arrival++,
        }));
        for (const row of added) rows.add(row);
        expected.push(...added);
        expected.sort((left, right) => Number(left.rank) - Number(right.rank));
      } else {
        for (const row of expected.splice(start, count)) rows.delete(row);
      }
      assert.equal(rows.length, expected.length);
      assert.equal(rows.at(start), expected.at(start));
      assert.deepEqual(rows.slice(start, end), expected.slice(start, end));
      assert.deepEqual(rows.slice(), expected);
      assert.equal(rows.hasTies, new Set(expected.map(({ rank }) => rank)).size < expected.length);
    }
  });
  fc.assert(check, { numRuns: 50 });
});

Deno.test("sorted rows find a tie at each position", () => {
  const rows = new SortedRows<Sortable>();
  for (let rank = 0; rank < 1_000; rank++) rows.add({ rank, arrival: rank });
  for (const row of rows.slice()) {
    for (const arrival of [-1, 1_000]) {
      const twin = { rank: row.rank, arrival };
      rows.add(twin);
      assert.equal(rows.hasTies, true);
      rows.delete(twin);
      assert.equal(rows.hasTies, false);
    }
  }
});
