/** Tests which rows are drawn while a list is scrolled, and which elements they reuse. */
import assert from "node:assert/strict";
import { ROW_HEIGHT, type RowWindow, windowAt } from "./row_window.ts";

const HEIGHT = 20 * ROW_HEIGHT;
const START = windowAt({ first: 0, count: 0, origin: 0 }, 0, HEIGHT);
const keysOf = ({ count, first, origin }: RowWindow) =>
  Array.from({ length: count }, (_, at) => first + at - origin);

Deno.test("a jump draws only the visible rows, into the same elements in the same order", () => {
  const near = windowAt(START, 15 * ROW_HEIGHT, HEIGHT);
  const far = windowAt(near, 5_003 * ROW_HEIGHT + 1, HEIGHT);
  assert.deepEqual([far.first, far.count], [5_003, 20]);
  assert.deepEqual(keysOf(far), keysOf(near).slice(0, 20));
  assert.deepEqual(keysOf(windowAt(far, 77 * ROW_HEIGHT, HEIGHT)), keysOf(far));
});

Deno.test("a short scroll keeps the element of each row, and draws rows beyond both edges", () => {
  const far = windowAt(START, 5_000 * ROW_HEIGHT, HEIGHT);
  const next = windowAt(far, 5_002 * ROW_HEIGHT, HEIGHT);
  assert.equal(next.origin, far.origin);
  assert.ok(next.first < 5_002 && next.first + next.count > 5_022);
});
