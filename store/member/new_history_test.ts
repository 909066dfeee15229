/** Tests of the first revision after a reset or a restore. */
import assert from "node:assert/strict";
import fc from "fast-check";
import { firstRevisionAfter } from "./new_history.ts";

const NOW = Date.UTC(2027, 0, 1);

Deno.test("no sequence of recoveries from any earlier states uses a revision again", () => {
  const step = fc.record({
    source: fc.nat(),
    seconds: fc.integer({ min: 1, max: 1e7 }),
    writesPerSecond: fc.nat(500_000),
  });
  fc.assert(fc.property(fc.array(step), (steps) => {
    const states = [1, 300];
    let nowMillis = NOW;
    for (const { seconds, source, writesPerSecond } of steps) {
      const first = firstRevisionAfter(states[source % states.length], nowMillis);
      assert(first > Math.max(...states));
      states.push(first, first + seconds * writesPerSecond);
      nowMillis += seconds * 1000;
    }
  }));
});

Deno.test("with a wrong clock the revision still rises by a billion, and stays exact", () => {
  const revision = firstRevisionAfter(300, NOW);
  for (const nowMillis of [0, NOW - 86_400_000, Date.UTC(2500, 0, 1)]) {
    const first = firstRevisionAfter(revision, nowMillis);
    assert(Number.isSafeInteger(first) && first >= revision + 1e9, `${nowMillis}`);
    assert(firstRevisionAfter(revision, nowMillis + 1000) > first);
  }
});
