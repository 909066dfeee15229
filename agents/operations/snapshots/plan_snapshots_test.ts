/** Tests of snapshots' names, schedule and retention. */
import assert from "node:assert/strict";
import fc from "fast-check";
import { parseSchedule } from "../../api/cron/schedule.ts";
import {
  filesToPrune,
  formatSnapshotName,
  isSnapshotDue,
  ownSnapshots,
  parseSnapshotName,
} from "./plan_snapshots.ts";

Deno.test("a name contains the time of the snapshot, and its cluster", () => {
  const times = fc.date({
    min: new Date("1970-01-01"),
    max: new Date("9999-12-31"),
    noInvalidDate: true,
  });
  fc.assert(
    fc.property(times, (time) => {
      const cluster = "1f0c8a52";
      const label = "before-upgrade-2";
      const file = formatSnapshotName(label, time.toISOString(), cluster, "07b1");
      const parsed = { file, label, takenMillis: time.getTime(), cluster };
      assert.deepEqual(parseSnapshotName(file), parsed);
      // Names of earlier releases.
      const takenMillis = Math.floor(time.getTime() / 1000) * 1000;
      for (const id of [cluster, null]) {
        const old = file.replace(/_\w+/, id === null ? "" : `_${id}`);
        assert.deepEqual(parseSnapshotName(old), { file: old, label, takenMillis, cluster: id });
      }
    }),
  );
  assert.equal(parseSnapshotName("notes.txt"), null);
  assert.equal(parseSnapshotName("a-20261223T120000Z.balsa.partial"), null);
});

Deno.test("a snapshot is due when a scheduled time has passed since the last one", () => {
  const parsed = parseSchedule("0 */12 * * *");
  assert(parsed.kind === "ok");
  const at = (time: string) => Date.parse(`2026-12-23T${time}:00Z`);
  const name = (label: string, time: string) =>
    parseSnapshotName(formatSnapshotName(label, `2026-12-23T${time}:00.000Z`, "1f0c8a52", "07b1"))!;
  const isDue = (since: string, now: string, ...taken: ReturnType<typeof name>[]) =>
    isSnapshotDue(parsed.schedule, taken, { sinceMillis: at(since), nowMillis: at(now) });
  assert.equal(isDue("09:00", "11:59"), false, "a new cluster waits");
  assert.equal(isDue("09:00", "12:00"), true);
  assert.equal(isDue("09:00", "23:00"), true, "the machine was off at noon");
  assert.equal(isDue("09:00", "23:00", name("scheduled", "12:00")), false);
  assert.equal(isDue("09:00", "23:00", name("manual", "12:30")), true, "not by the schedule");
});

Deno.test("a cluster owns only snapshots with its ID", () => {
  const files = ["_aa", "_bb", ""].map((id) => `scheduled-20260101T000000Z${id}.balsa`);
  const names = files.map((file) => parseSnapshotName(file)!);
  const own = (cluster: string | null) => ownSnapshots(names, cluster).map(({ file }) => file);
  assert.deepEqual(own("aa"), [files[0]]);
  assert.deepEqual(own(null), []);
});

Deno.test("only the oldest of one name are removed", () => {
  const files = [
    "scheduled-20260103",
    "manual-20260101",
    "scheduled-20260101",
    "scheduled-20260102",
  ]
    .map((day) => `${day}T000000Z.balsa`);
  const names = files.map((file) => parseSnapshotName(file)!);
  const prune = (label: string, keep: number) => filesToPrune(names, { label, keep });
  assert.deepEqual(prune("scheduled", 1), [files[2], files[3]]);
  assert.deepEqual(prune("scheduled", 3), []);
  assert.deepEqual(prune("manual", 1), []);
});
