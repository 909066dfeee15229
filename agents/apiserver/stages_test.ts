/** Tests of the order in which simultaneous writes pass their stages. */
import assert from "node:assert/strict";
import { gatherWrites, nextStage } from "./stages.ts";

Deno.test("stages: the writes of a turn pass each stage together, at most 64", async () => {
  const order: string[] = [];
  await Promise.all(Array.from({ length: 70 }, async () => {
    await gatherWrites();
    order.push("first");
    await nextStage();
    order.push("second");
  }));
  const group = (size: number) => [...Array(size).fill("first"), ...Array(size).fill("second")];
  assert.deepEqual(order, [...group(64), ...group(6)]);
});
