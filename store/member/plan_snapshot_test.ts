/** Tests of when a snapshot is due. */
import assert from "node:assert/strict";
import { isSnapshotDue } from "./plan_snapshot.ts";

const POLICY = {
  snapshotCount: 10,
  snapshotLogBytes: 1_000,
  segmentBytes: 100,
  memoryLimitBytes: 3_200,
};
const USUAL = {
  entries: 20,
  bytes: 1_500,
  rebuiltBytes: 0,
  lastBytes: 0,
  freeBytes: 1e9,
  valueBytes: 1_400,
  bufferBytes: 0,
};

const CASES: readonly (readonly [name: string, Partial<typeof USUAL>, isDue: boolean])[] = [
  ["small values", { valueBytes: 0 }, true],
  ["small values in few entries", { valueBytes: 0, entries: 9, bytes: 999 }, false],
  [
    "a log that is shorter than the last snapshot",
    { valueBytes: 0, bytes: 100, lastBytes: 200 },
    false,
  ],
  ["files that are mostly in use", {}, false],
  ["files that are mostly in use, however long the log", { bytes: 1e6, valueBytes: 6e5 }, false],
  ["files of which half is garbage", { valueBytes: 700 }, true],
  ["the deletion of most data", { entries: 1, bytes: 10, lastBytes: 9_000 }, true],
  ["an unchanged store", { entries: 0, bytes: 0, lastBytes: 9_000 }, false],
  ["deltas that restore four times the log's limit", { rebuiltBytes: 4_000 }, true],
  ["results of deltas of twice the budget", { bufferBytes: 200 }, false],
  ["more results of deltas", { bufferBytes: 201 }, true],
  ["some garbage", { valueBytes: 1_200 }, false],
  ["some garbage on a small disk", { valueBytes: 1_200, freeBytes: 2_000 }, true],
  ["little garbage on a small disk", { freeBytes: 2_000 }, false],
];

for (const [name, changes, isDue] of CASES) {
  Deno.test(`a snapshot is ${isDue ? "due" : "not due"} for ${name}`, () => {
    const all = { ...USUAL, ...changes };
    const sizes = { ...all, snapshotBytes: all.valueBytes };
    assert.equal(isSnapshotDue({ ...all, log: all, sizes }, POLICY), isDue);
  });
}
