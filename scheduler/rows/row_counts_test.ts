/** Compares sparse counts with a full column. */
import assert from "node:assert/strict";
import { Dice } from "../../tests/support/scheduler/generate.ts";
import { RowCounts } from "./row_counts.ts";

Deno.test("counts equal those of a column while rows come and go", () => {
  for (let seed = 1; seed <= 30; seed++) {
    const dice = new Dice(seed);
    const column = new Int32Array(dice.pick([3, 40, 1000]));
    const counts = new RowCounts();
    let listed = 0;
    for (let step = 0; step < 3000; step++) {
      const row = dice.roll(column.length);
      const amount = column[row] > 0 && dice.chance(70) ? -column[row] : 1 + dice.roll(2);
      column[row] += amount;
      listed += counts.add(row, amount);
    }
    assert.deepEqual(column.map((_, row) => counts.at(row)), column, `seed ${seed}`);
    assert.deepEqual(counts.spread(new Int32Array(column.length)), column, `seed ${seed}`);
    const expected = column.filter((count) => count !== 0).length;
    assert.deepEqual([counts.rows.length, listed], [expected, expected], `seed ${seed}`);
  }
});
