/** Tests of the index of selectors. */
import assert from "node:assert/strict";
import { BySelector } from "./by_label.ts";

Deno.test("a label that all selectors require does not make them all candidates", () => {
  const filed = new BySelector<number>();
  for (let i = 0; i < 100; i++) {
    const labels = Object.entries({ app: "shop", name: `n${i}`, tier: "backend" });
    filed.add(labels.map(([key, value]) => ({ key, operator: "In", values: [value] })), i);
  }
  const labels = { app: "shop", name: "n50", tier: "backend" };
  assert(filed.candidates(labels).includes(50) && filed.candidates(labels).length <= 3);
  filed.delete(50);
  assert(!filed.candidates(labels).includes(50));
});
