/** Tests of the comparison of two arrangements with the cluster. */
import assert from "node:assert/strict";
import { comparisonOf } from "./comparison.ts";

Deno.test("pods that leave their node are listed, first those on which the sides differ", () => {
  const current = new Map(Object.entries({ stays: "a", both: "a", one: "a", waits: "" }));
  const side = (nodes: Record<string, string>) => ({
    current,
    nodes: new Map(Object.entries(nodes)),
    pending: 0,
    usedNodes: 2,
    fullest: { cpu: 0, memory: 0 },
  });
  const { moved, sides } = comparisonOf([
    side({ stays: "a", both: "b", one: "a", waits: "b" }),
    side({ stays: "a", both: "b", one: "", waits: "b" }),
  ]);
  assert.deepEqual(moved, [
    { pod: "one", current: "a", nodes: ["a", ""] },
    { pod: "both", current: "a", nodes: ["b", "b"] },
    { pod: "waits", current: "", nodes: ["b", "b"] },
  ]);
  assert.deepEqual(sides.map(({ leaving }) => leaving), [1, 2]);
});
