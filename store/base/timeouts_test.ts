/** Time limits on one timer, against a timer for each. */
import assert from "node:assert/strict";
import fc from "fast-check";
import { type TimeoutClock, Timeouts } from "./timeouts.ts";

class Clock implements TimeoutClock {
  millis = 0;
  readonly timers = new Set<{ readonly atMillis: number; readonly callback: () => void }>();

  now = () => this.millis;

  after = (delayMillis: number, callback: () => void) => {
    const timer = { atMillis: this.millis + delayMillis, callback };
    this.timers.add(timer);
    return () => void this.timers.delete(timer);
  };

  advance(millis: number): void {
    for (const end = this.millis + millis; this.millis < end;) {
      this.millis++;
      for (const timer of this.timers) {
        if (timer.atMillis <= this.millis && this.timers.delete(timer)) timer.callback();
      }
    }
  }
}

const step = fc.record({
  kind: fc.constantFrom("add", "retry", "cancel", "advance"),
  number: fc.integer({ min: 1, max: 20 }),
});

Deno.test("each wait expires when its own timer would, and no timer outlasts the waits", () => {
  fc.assert(fc.property(fc.array(step, { size: "medium" }), (steps) => {
    const [shared, own] = [true, false].map((isShared) => {
      const clock = new Clock();
      const timeouts = new Timeouts(clock);
      const add = isShared ? timeouts.add.bind(timeouts) : clock.after;
      const cancels: (() => void)[] = [];
      const expired = new Map<number, number>();
      for (const [id, { kind, number }] of steps.entries()) {
        const note = () => void expired.set(id, clock.millis);
        if (kind === "add") cancels.push(add(number, note));
        else if (kind === "retry") add(number, () => add(number, note));
        else if (kind === "cancel") cancels[number % cancels.length]?.();
        else clock.advance(number);
        assert.ok(!isShared || clock.timers.size <= 1);
      }
      const isWaiting = clock.timers.size > 0;
      clock.advance(40);
      return { expired, isWaiting, timers: clock.timers.size };
    });
    assert.deepEqual(shared, own);
  }));
});

Deno.test("a wait that becomes due during a long callback gets no negative delay", () => {
  const clock = new Clock();
  const timeouts = new Timeouts(clock);
  timeouts.add(10, () => clock.millis += 50);
  timeouts.add(40, () => {});
  clock.millis = 10;
  [...clock.timers][0].callback();
  assert.deepEqual([...clock.timers].map(({ atMillis }) => atMillis), [clock.millis]);
});
