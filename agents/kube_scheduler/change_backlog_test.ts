/** Tests that an error in one group of changes does not reach the scheduler's timer. */
import assert from "node:assert/strict";
import { ChangeBacklog, inSteps } from "./change_backlog.ts";

Deno.test("an error in a change is logged, and the later groups are applied", () => {
  const logged: string[] = [];
  const backlog = new ChangeBacklog({ nowMillis: () => 0 }, (message) => logged.push(message));
  const applied: string[] = [];
  backlog.add(inSteps(["bad"], () => assert.fail("a defect")));
  backlog.add(inSteps(["good"], (part) => applied.push(...part)));
  backlog.runSlice();
  assert.deepEqual(applied, ["good"]);
  assert.deepEqual(logged, ["the scheduler failed to apply a change"]);
  assert(backlog.isEmpty);
});
