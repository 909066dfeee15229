/** Tests of the levels of a shortage, the writes that each accepts, and the budgets. */
import assert from "node:assert/strict";
import { configMaps, jobs, leases, namespaces, nodes, pods } from "../../api/resources.ts";
import { planBudgets } from "./plan_budgets.ts";
import { isAccepted, type Level, memoryShortage, quotaShortage } from "./plan_shortage.ts";

Deno.test("a memory level ends slightly below the threshold at which it starts", () => {
  let level: Level | null = null;
  const levels = [69, 70, 68, 78, 86, 84, 82, 76, 74, 66].map((usedBytes) =>
    level = memoryShortage({ of: "cgroup", usedBytes, limitBytes: 100 }, level)?.level ?? null
  );
  const expected = ",near,near,full,critical,critical,full,full,near,";
  assert.equal(levels.join(), expected);
});

Deno.test("the store is short from 80 % of its quota, or with an alarm of any member", () => {
  const levelOf = (dbSizeInUseBytes: number, more = {}) =>
    quotaShortage({ dbSizeInUseBytes, quotaBytes: 100, ...more })?.level;
  assert.equal([79, 80, 90, 96].map((size) => levelOf(size)).join(), ",near,full,critical");
  assert.equal(levelOf(1, { hasSpaceAlarm: true }), "critical");
  assert.equal(levelOf(1e12, { quotaBytes: -1 }), undefined);
  assert.equal(levelOf(1e12, { quotaBytes: undefined }), undefined);
});

Deno.test("a full server accepts heartbeats, small updates and the writes of deletions", () => {
  const cases = [
    // resource, old bytes, new bytes, is being deleted, the last level that accepts it
    [configMaps, null, 10, false, "near"],
    [configMaps, 10, 5_000, false, "near"],
    [configMaps, 10, 500, false, "full"],
    [configMaps, 900_000, 900_000, false, "full"],
    [configMaps, 60_000, 60_000, false, "critical"],
    [configMaps, 900_000, 900_000, true, "critical"],
    [pods, 10, 5_000, true, "critical"],
    [pods, 10, 500_000, true, "near"],
    [namespaces, 10, 5_000, true, "critical"],
    [leases, null, 500, false, "full"],
    [leases, null, 200_000, false, "near"],
    [leases, 500, 600, false, "critical"],
    [nodes, 500, 5_000, false, "critical"],
    [jobs, 500, 20_000, false, "critical"],
  ] as const;
  for (const [resource, oldBytes, bytes, isDeleted, last] of cases) {
    const draft = { metadata: isDeleted ? { deletionTimestamp: "2026-01-01T00:00:00Z" } : {} };
    const found = (["near", "full", "critical"] as const)
      .findLast((level) => isAccepted({ resource, draft, bytes, oldBytes }, level));
    assert.equal(found, last, `${resource.plural} from ${oldBytes} to ${bytes}`);
  }
});

Deno.test("budgets are parts of a small memory, and constant for a large one", () => {
  const inMib = (bytes: number) => Object.values(planBudgets(bytes)).map((one) => one / 2 ** 20);
  assert.deepEqual(inMib(2 ** 30), [341, 64, 64, 16]);
  assert.deepEqual(inMib(2 ** 36), [16384, 256, 256, 64]);
});
