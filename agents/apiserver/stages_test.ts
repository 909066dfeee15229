/** Tests of the order in which simultaneous writes pass their stages. */
import assert from "node:assert/strict";
import { inTurn, nextStage } from "./stages.ts";

Deno.test("stages: at most 64 writes pass each stage together, and a single one does not wait", async () => {
  const order: string[] = [];
  const write = () =>
    inTurn(async () => {
      order.push("first");
      await nextStage();
      order.push("second");
    });
  const burst = (size: number) => Promise.all(Array.from({ length: size }, write));
  await burst(3);
  order.length = 0;
  await burst(70);
  const group = (size: number) => [...Array(size).fill("first"), ...Array(size).fill("second")];
  assert.deepEqual(order, [...group(64), ...group(6)]);
  await write();
  order.length = 0;
  const alone = write();
  assert.deepEqual(order, ["first"]);
  await alone;
});
