/** Tests of `balsa check`: each problem and its advice. */
import assert from "node:assert/strict";
import { DEFAULT_THRESHOLDS } from "../../kubelet/pressure/thresholds.ts";
import { checkEviction, type MachineFacts, planCheck } from "./plan_check.ts";

const GOOD: MachineFacts = {
  kernel: "6.1.0-18-amd64",
  cgroups: 2,
  missingControllers: [],
  takenPorts: [],
  clockAheadMillis: -900,
  freeBytes: 50 * 2 ** 30,
  totalBytes: 100 * 2 ** 30,
  certificateDays: 300,
};

const FAULTS: readonly (readonly [Partial<MachineFacts>, expected: string])[] = [
  [{ kernel: "5.10.0" }, "warning kernel"],
  [{ cgroups: 1 }, "warning cgroups"],
  [{ cgroups: null }, "problem cgroups"],
  [{ missingControllers: ["memory"] }, "problem cgroups"],
  [{ hasOnlyIpv6: true }, "problem address"],
  [{ takenPorts: [6443] }, "problem ports"],
  [{ clockAheadMillis: 90_000 }, "problem clock"],
  [{ freeBytes: 5 * 2 ** 30 }, "warning disk"],
  [{ freeBytes: 2 ** 29 }, "problem disk"],
  [{ certificateDays: 10 }, "warning certificates"],
  [{ certificateDays: -1 }, "problem certificates"],
];

Deno.test("each problem is reported separately, with advice", () => {
  assert(planCheck(GOOD).every(({ state }) => state === "ok"));
  for (const [fault, expected] of FAULTS) {
    const found = planCheck({ ...GOOD, ...fault }).filter(({ state }) => state !== "ok");
    assert.deepEqual(found.map(({ state, subject }) => `${state} ${subject}`), [expected]);
    assert.match(found[0].detail, /: \w+/);
  }
});

Deno.test("a clock that was not compared is not ok", () => {
  const clock = planCheck({ ...GOOD, clockAheadMillis: null }).find((it) => it.subject === "clock");
  assert.equal(clock?.state, "skipped");
});

Deno.test("the check warns before the eviction threshold that applies", () => {
  const at = (freeGib: number, thresholds = DEFAULT_THRESHOLDS) => {
    const disk = { capacity: 1000 * 2 ** 30, available: freeGib * 2 ** 30 };
    const inodes = { capacity: 0, available: 0 };
    return checkEviction({ disk, imageDisk: disk, inodes, imageInodes: inodes }, thresholds);
  };
  assert.deepEqual([at(200).state, at(199).state], ["ok", "warning"]);
  assert.match(at(160).detail, /at imagefs.available<15% \(160.0 GiB or 16% are free\): free/);
  const small = { "nodefs.available": "5Gi", "nodefs.inodesFree": "1000" };
  assert.deepEqual([at(10, small).state, at(9, small).state], ["ok", "warning"]);
  assert.equal(at(0, {}).state, "ok");
});
