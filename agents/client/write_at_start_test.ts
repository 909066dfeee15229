import assert from "node:assert/strict";
import { storeError } from "../apiserver/storage/store_errors.ts";
import { ManualClock } from "../machine/manual_clock.ts";
import { writeAtStart } from "./write_at_start.ts";

Deno.test("a start waits for a slow write, but not for a webhook, and retries later", async () => {
  const clock = new ManualClock();
  const first = Promise.withResolvers<void>();
  const state = { isCalling: false, hasStarted: false, attempts: 0 };
  const context = { clock, log: () => {}, isCallingWebhook: () => state.isCalling };
  const write = () => state.attempts++ === 0 ? first.promise : Promise.resolve();
  writeAtStart(context, "write", write).then(() => state.hasStarted = true);
  const after = async (millis: number) => {
    await clock.advance(millis);
    return [state.hasStarted, state.attempts];
  };
  assert.deepEqual(await after(10_000), [false, 1]);
  state.isCalling = true;
  assert.deepEqual(await after(500), [true, 1]);
  clock.after(1, () => first.reject(new Error("conflict")));
  assert.deepEqual(await after(5_000), [true, 2]);
});

Deno.test("a start continues while the store is full, and writes when it has space", async () => {
  const clock = new ManualClock();
  const context = { clock, log: () => {} };
  const reject = (failure: Parameters<typeof storeError>[0]) =>
    Promise.reject(storeError(failure, { group: "", resource: "nodes" }, "write"));
  for (const directory of ["/data/store", undefined]) {
    let attempts = 0;
    const write = () =>
      attempts++ === 0 ? reject({ kind: "noSpace", directory }) : Promise.resolve();
    await writeAtStart(context, "write", write);
    await clock.advance(60_000);
    assert.equal(attempts, 2);
  }
  await assert.rejects(writeAtStart(context, "write", () => reject({ kind: "requestTooLarge" })));
});
