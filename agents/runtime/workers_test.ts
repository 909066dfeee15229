/** Tests of workers within the thread's budget. */
import assert from "node:assert/strict";
import { ManualClock } from "../machine/manual_clock.ts";
import { TurnBudget } from "../machine/turns/budget.ts";
import { WorkQueue } from "./work_queue.ts";
import { runWorkers } from "./workers.ts";

Deno.test("many components with many keys share one budget, and a new key passes them", async () => {
  const clock = new ManualClock(0);
  /** Each key takes a millisecond. */
  const done: { key: string; turn: number }[] = [];
  const afterTurn = (action: () => void) => void clock.after(1, action);
  clock.turns = new TurnBudget({ nowMillis: () => done.length, afterTurn }, 5);
  const queues = Array.from({ length: 10 }, () => new WorkQueue({ clock }));
  const stops = queues.map((queue, index) => {
    for (let key = 0; key < 100; key++) queue.add(`busy/${key}`);
    const work = (key: string) => {
      done.push({ key, turn: clock.nowMillis() });
      return index % 2 === 0 ? undefined : Promise.resolve();
    };
    return runWorkers({ queue, workers: 8, component: `controller-${index}`, work });
  });
  await clock.advance(1);
  queues.at(-1)!.add("other/a");
  await clock.advance(1_000);
  await Promise.all(stops.map((stop) => stop()));
  assert.equal(done.length, 1_001);
  const turns = Map.groupBy(done, ({ turn }) => turn);
  assert.equal(Math.max(...turns.values().map(({ length }) => length)), 5);
  assert.ok(done.find(({ key }) => key === "other/a")!.turn <= queues.length);
});
