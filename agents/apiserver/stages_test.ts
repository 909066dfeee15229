/** Tests of the order in which simultaneous writes pass their stages. */
import assert from "node:assert/strict";
import { inTurn, nextStage } from "./stages.ts";

Deno.test("stages: the writes of a turn pass each stage together, and a single one does not wait", async () => {
  const order: string[] = [];
  const write = () =>
    inTurn(async () => {
      order.push("first");
      await nextStage({ clock: {} }, { user: { name: "" }, namespace: "" });
      order.push("second");
    });
  const burst = (size: number) => Promise.all(Array.from({ length: size }, write));
  await burst(3);
  order.length = 0;
  await burst(70);
  assert.deepEqual(order, [...Array(70).fill("first"), ...Array(70).fill("second")]);
  await write();
  order.length = 0;
  const alone = write();
  assert.deepEqual(order, ["first"]);
  await alone;
});
