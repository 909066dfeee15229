/** Tests of when a disk counts as slow for reads. */
import assert from "node:assert/strict";
import { ReadPace } from "./read_pace.ts";

Deno.test("reads from the page cache stay on the thread; others get a fifth of its time", () => {
  for (const [millis, share] of [[0.05, 1], [0.5, 0.2], [10, 0.2]]) {
    const pace = new ReadPace();
    let blocked = 0;
    for (let now = 0; now < 10_000; now += millis) {
      if (pace.isSlow(now)) continue;
      blocked += millis;
      pace.observe(now + millis, millis, 6_000);
    }
    assert.equal((blocked / 10_000).toFixed(2), share.toFixed(2));
  }
});

Deno.test("after a stall, the thread reads nothing while reads in the background stall too", () => {
  const pace = new ReadPace();
  pace.observe(500, 500, 6_000);
  for (let now = 1_000; now < 100_000; now += 1_000) {
    pace.observeBackground(now, 500);
    assert(pace.isSlow(now));
  }
  assert(!pace.isSlow(130_000), "without further reads");
  pace.observeBackground(100_000, 1);
  assert(!pace.isSlow(100_000));
});
