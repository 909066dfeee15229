/** Tests of the deadline for stopping a process. */
import assert from "node:assert/strict";
import { stopInTime } from "./system/stop.ts";

function processEndedBy(fatal: Deno.Signal) {
  const { promise: exited, resolve } = Promise.withResolvers<string>();
  const signals: Deno.Signal[] = [];
  const signal = (name: Deno.Signal) => {
    signals.push(name);
    if (name === fatal) resolve(name);
  };
  return { signals, signal, exited, output: () => "its last line" };
}

Deno.test("a process that ignores SIGTERM is killed, and reported with its output", async () => {
  assert.equal(await stopInTime(processEndedBy("SIGTERM"), 1), "SIGTERM");
  const stuck = processEndedBy("SIGKILL");
  await assert.rejects(stopInTime(stuck, 1), /1 ms after SIGTERM:\nits last line/);
  assert.deepEqual(stuck.signals, ["SIGTERM", "SIGKILL"]);
});
