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

Deno.test("the watches of 1,500 nodes leave room for lists and large bodies", () => {
  const budget = new Budget(512 * 2 ** 20, { hit() {} });
  const get = (name: string, body: object) => {
    const holding = new Holding(budget, { name });
    holdResponse({ holding, method: "GET" } as ApiRequest, { body } as ApiResponse);
  };
  const watch = { kind: "stream", stream: { close() {} } };
  for (let index = 0; index < 1_500 * 100; index++) get(`node-${index % 1_500}`, watch);
  for (let index = 0; index < 20; index++) get("admin", { kind: "chunks" });
  assert.equal(new Holding(budget, { name: "helm" }).hold(1_400_000, "request-bodies"), null);
});
