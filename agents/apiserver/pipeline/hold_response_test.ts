/** Tests of the memory that open watches hold in their user's budget. */
import assert from "node:assert/strict";
import { Limits } from "../../runtime/limits.ts";
import { Budget, Holding } from "../requests/budget.ts";
import type { ApiRequest, ApiResponse } from "../requests/message.ts";
import { holdResponse } from "./hold_response.ts";

Deno.test("a user who leaks watches gets 429 and is named in the log; other users can watch", () => {
  const logged: string[] = [];
  const limits = new Limits({
    clock: { nowMillis: () => 0 },
    log: (_level, message) => void logged.push(message),
  });
  const budget = new Budget(50 * 2 ** 20, limits);
  const watch = (name: string) => {
    const holding = new Holding(budget, { name });
    const body = { kind: "stream", stream: { close() {} } };
    holdResponse({ holding, method: "GET" } as ApiRequest, { body } as ApiResponse);
    return holding;
  };
  const open: Holding[] = [];
  assert.throws(() => {
    while (open.length < 40_000) open.push(watch("leaking"));
  }, { code: 429 });
  assert(open.length > 2_000);
  assert.match(logged.join(), /too many open watches: user "leaking"/);
  open.pop()!.release();
  watch("leaking");
  watch("other");
});
