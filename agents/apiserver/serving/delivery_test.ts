/** Tests of responses whose user has used up the budget of memory. */
import assert from "node:assert/strict";
import { tooManyRequests } from "../../api/status.ts";
import type { Holding } from "../requests/budget.ts";
import { Delivery } from "./delivery.ts";
import type { Overdue } from "./overdue.ts";

Deno.test("beyond the budget a Status is delivered, and a larger response is ended", async () => {
  const holding = {
    leaveSeats() {},
    hold: () => tooManyRequests("too many unread responses"),
    wait: (drained: Promise<void>) => drained,
  } as unknown as Holding;
  const overdue = { nowMillis: () => 0, expect() {}, settled() {} } as unknown as Overdue;
  const aborted: number[] = [];
  for (const bytes of [400, 4_000]) {
    await new Delivery(overdue, holding, () => aborted.push(bytes))
      .waitForRest(Promise.resolve(), bytes);
  }
  assert.deepEqual(aborted, [4_000]);
});
