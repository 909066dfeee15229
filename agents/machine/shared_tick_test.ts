/** Tests of timers that share a turn. */
import assert from "node:assert/strict";
import { ManualClock } from "./manual_clock.ts";
import { atNextTick } from "./shared_tick.ts";

Deno.test("actions of one moment share a timer, and each can be cancelled", async () => {
  const clock = new ManualClock();
  await clock.advance(10_000 - clock.nowMillis() % 10_000);
  const calls: string[] = [];
  const add = (name: string, intervalMillis: number) =>
    atNextTick(clock, intervalMillis, () => {
      calls.push(name);
      queueMicrotask(() => calls.push("next turn"));
    });
  add("first", 10_000);
  await clock.advance(8_500);
  add("cancelled", 10_000)();
  add("cancelled alone", 3_000)();
  add("second", 2_000);
  await clock.advance(1_499);
  assert.equal(calls.length, 0);
  await clock.advance(20_000);
  assert.deepEqual(calls, ["first", "second", "next turn", "next turn"]);
});
