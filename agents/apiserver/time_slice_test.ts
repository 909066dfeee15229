/** Tests of time slices on the system clock and on a manual clock. */
import assert from "node:assert/strict";
import { countedTurns } from "../../tests/fakes/turns.ts";
import { systemClock } from "../machine/clock.ts";
import { ManualClock } from "../machine/manual_clock.ts";
import { forEachInSlices, TimeSlice } from "./time_slice.ts";

function stall(millis: number): void {
  for (const end = performance.now() + millis; performance.now() < end;);
}

Deno.test("time slices: on the system clock, long work pauses for timers", async () => {
  const slice = new TimeSlice(systemClock);
  let hasFired = false;
  systemClock.after(0, () => hasFired = true);
  while (!slice.isOver) stall(1);
  await slice.next();
  assert(hasFired);
});

Deno.test("time slices: on a manual clock, a stall does not change the order of events", async () => {
  const clock = new ManualClock();
  let hasFired = false;
  const work = async () => {
    const slice = new TimeSlice(clock);
    stall(5);
    assert(!slice.isOver);
    await Promise.resolve();
    clock.after(1_000, () => hasFired = true);
  };
  await Promise.all([work(), clock.advance(2_000)]);
  assert(hasFired);
});

Deno.test("time slices: two loops take turns, and one that fails does not stop the other", async () => {
  const steps: string[] = [];
  const clock = new ManualClock();
  clock.turns = countedTurns(clock, 1);
  const loop = (name: string, count: number) =>
    forEachInSlices(count, clock, (index) => {
      if (name === "a" && index === 3) throw new Error("failed");
      steps.push(name + index);
    });
  await Promise.all([assert.rejects(loop("a", 4), /failed/), loop("b", 4), clock.advance(10)]);
  assert.deepEqual(steps, ["a0", "a1", "b0", "a2", "b1", "b2", "b3"]);
});
