/** Tests of the division of drains between two threads. */
import assert from "node:assert/strict";
import { isMisjudged, shareDrains } from "./share_drains.ts";

const UNPLACED = { kind: "noNode", pod: "p", message: "" } as const;

function estimatesOf(count: number, unplacedOf: (at: number) => number) {
  return Array.from({ length: count }, (_, at) => (
    { node: `n${at}`, blockers: Array(unplacedOf(at)).fill(UNPLACED) }
  ));
}

Deno.test("each node is drained once, and those with the most unplaced pods late", () => {
  const estimates = estimatesOf(400, (at) => at % 4);
  const { own, other, late } = shareDrains(estimates);
  assert.deepEqual([...own, ...other, ...late].sort(), estimates.map(({ node }) => node).sort());
  assert(own.length > 0 && other.length > 0);
  const latest = estimates.filter(({ node }) => late.includes(node));
  assert.deepEqual(latest.filter(({ blockers }) => blockers.length === 3).length, 100);
  assert(latest.every(({ blockers }) => blockers.length > 1));
});

Deno.test("no drain is late in a small cluster, or if the estimate is close", () => {
  assert.equal(shareDrains(estimatesOf(199, () => 5)).own.length, 199);
  assert.deepEqual(shareDrains(estimatesOf(400, () => 1)).late, []);
});

Deno.test("the joint drains are repeated if more than 2 % of the late nodes are removable", () => {
  const late = estimatesOf(100, () => 2).map(({ node }) => node);
  const removable = (count: number) => late.map((node, at) => ({ node, isRemovable: at < count }));
  assert.deepEqual([2, 3].map((count) => isMisjudged(late, removable(count))), [false, true]);
  assert.equal(isMisjudged([], removable(100)), false);
});
