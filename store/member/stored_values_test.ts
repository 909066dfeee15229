/** Tests of where a member has its values: in files, or in memory within a budget. */
import assert from "node:assert/strict";
import { FakeDisk } from "../../tests/fakes/disk.ts";
import { seededRandom } from "../../tests/fakes/timer.ts";
import { ALL_PODS, podKey, podValue } from "../../tests/support/pod_values.ts";
import { openValueMember, PODS, type ValueMember } from "../../tests/support/value_member.ts";
import { until } from "../../tests/until.ts";

const snapshotsOf = ({ disk }: ValueMember) =>
  disk.paths().filter((path) => path.endsWith(".snap"));

const reportingNoSpace = (disk: FakeDisk) => Object.assign(disk, { freeBytes: () => 0 });

for (const memoryLimitBytes of [0, 1_000_000, Infinity]) {
  Deno.test(`every version reads as written across snapshots, compactions and power losses, with a memory limit of ${memoryLimitBytes}`, async () => {
    const options = { snapshotCount: 25, snapshotLogBytes: 60_000, memoryLimitBytes };
    const random = seededRandom(7);
    let member = await openValueMember(undefined, options);
    let written: { key: Uint8Array; value: Uint8Array; revision: number }[] = [];
    const versions = [0, 0, 0, 0];
    for (let i = 1; i <= 600; i++) {
      const pod = random.nextInt(versions.length);
      // Around the limits for files, for large records, and of a varint.
      const length = [320, 2_048, 6_000, 16_384][pod] - 3 + random.nextInt(12);
      await member.write(pod, length);
      const value = podValue(pod, ++versions[pod], length);
      written.push({ key: podKey(pod), value, revision: member.store.revision });
      if (i % 90 === 0) await member.store.compact((written = written.slice(-30))[0].revision);
      if (i % 140 === 0) member = await openValueMember(member.disk.crash(), options);
      for (const { key, value, revision } of i % 20 === 0 ? written : []) {
        const found = await member.store.range({ kind: "range", key, revision });
        assert.deepEqual(found.kind === "range" && found.kvs[0].value, value);
      }
    }
    assert(!member.disk.paths().some((path) => path.endsWith("0001.wal")));
    await member.store.close();
    assert.equal(member.reads.openFiles, 0);
  });
}

Deno.test("updates are deltas until their results fill 1/32 of the memory limit, and again after a compaction", async () => {
  for (const length of [1_000, 3_000]) {
    await using member = await openValueMember(undefined, { memoryLimitBytes: 32 * 10 * length });
    const history = member.history();
    for (let pod = 0; pod < PODS; pod++) await member.write(pod, length);
    assert.deepEqual([history.unfiledBytes, history.filed.bytes], [0, PODS * length]);
    for (let pod = 0; pod < PODS; pod++) await member.write(pod, length);
    assert.equal(history.filed.bytes, (2 * PODS - 10) * length);
    await member.store.deleteRange({ ...ALL_PODS, kind: "deleteRange" });
    await member.store.compact(member.store.revision);
    await until(() => history.unfiledBytes === 0 && history.filed.bytes === 0);
    for (let i = 0; i < 2; i++) await member.write(0, length);
    assert.equal(history.filed.bytes, length);
  }
});

Deno.test("a snapshot moves the results of more deltas than the budget allows out of memory", async () => {
  await using large = await openValueMember();
  for (let i = 0; i < 2; i++) await large.writeAll();
  assert(large.history().unfiledBytes > PODS * 3_000);
  await using small = await openValueMember(large.disk.crash(), { memoryLimitBytes: 100_000 });
  await until(() => small.history().unfiledBytes === 0);
  assert.deepEqual(await small.api.hashKv(0), await large.api.hashKv(0));
});

Deno.test("watchers in the process share one copy of a new value, which retains only its record", async () => {
  await using member = await openValueMember();
  const buffers: ArrayBufferLike[] = [];
  for (const prevKv of [false, true]) {
    member.store.watch({ ...ALL_PODS, prevKv }, (notice) => {
      if (notice.kind === "events") buffers.push(notice.events[0].kv.value.buffer);
    });
  }
  await member.write(0);
  assert(buffers[0] === buffers[1] && buffers[0].byteLength < 3_032);
});

Deno.test("steady updates continue on a disk with room for 3.5 times the data", async () => {
  await using member = await openValueMember(undefined, { memoryLimitBytes: 0 });
  for (let pod = 0; pod < PODS; pod++) await member.write(pod, 15_000);
  member.disk.capacityBytes = 3.5 * PODS * 15_000;
  for (let i = 0; i < 5 * PODS; i++) {
    assert.equal((await member.write(i % PODS, 15_000)).kind, "txn");
    if (i % 8 !== 0) continue;
    await member.store.compact(member.store.revision);
    await member.timer.advance(1_000);
  }
  assert.deepEqual(member.messages.filter((message) => /disk/.test(message)), []);
});

Deno.test("a snapshot that does not fit is rarely tried; after deletions it frees the disk", async () => {
  await using member = await openValueMember(undefined, { memoryLimitBytes: 0 });
  const { disk, messages, store, timer } = member;
  for (let i = 0; i < 2 * PODS; i++) await member.write(i % PODS, 15_000);
  disk.capacityBytes = disk.usedBytes + 90_000;
  await store.compact(store.revision);
  await timer.advance(3_000);
  const { writtenBytes } = disk;
  await timer.advance(50_000);
  assert.equal(disk.writtenBytes, writtenBytes);
  assert.deepEqual(messages.filter((message) => /disk/.test(message)), [
    "no disk space for a snapshot, so the log can't be shortened",
  ]);
  await store.deleteRange({ ...ALL_PODS, kind: "deleteRange", key: podKey(1) });
  await store.compact(store.revision);
  await timer.advance(3_000);
  assert(disk.usedBytes < 200_000, `${disk.usedBytes}`);
  assert.equal(snapshotsOf(member).length, 1);
  await using again = await openValueMember(disk.crash());
  assert.deepEqual(await again.store.range(ALL_PODS), await store.range(ALL_PODS));
});

Deno.test("a store that has filled its disk to the last byte recovers after its keys are deleted, repeatedly", async () => {
  const disk = new FakeDisk();
  for (const restarts of [false, true, false]) {
    disk.capacityBytes = Infinity;
    let member = await openValueMember(disk, { segmentBytes: 200_000 });
    for (let pod = 0; pod < PODS; pod++) await member.write(pod, 15_000);
    await member.store.deleteRange({ ...ALL_PODS, kind: "deleteRange" });
    disk.capacityBytes = disk.usedBytes;
    await member.timer.advance(1_000);
    disk.capacityBytes = disk.usedBytes;
    if (restarts) {
      await member.store.close();
      member = await openValueMember(disk, { segmentBytes: 200_000 });
    }
    await member.store.compact(member.store.revision);
    await member.timer.advance(3_000);
    assert(disk.freeBytes() >= 400_000, `${disk.freeBytes()}`);
    await member.store.close();
  }
});

Deno.test("a store cleans its files although the disk reports no free space, as it does to root", async () => {
  const disk = new FakeDisk();
  disk.capacityBytes = 1_000_000;
  await using member = await openValueMember(reportingNoSpace(disk), { memoryLimitBytes: 0 });
  for (let i = 0; i < 200; i++) {
    assert.equal((await member.write(i % 4, 15_000)).kind, "txn");
    await member.store.compact(member.store.revision);
    await member.timer.advance(200);
  }
  assert(disk.paths().includes("/d/snapshots/reserve-7"));
  assert.deepEqual(member.messages.filter((message) => /disk/.test(message)), []);
});

Deno.test("a disk that copies on write accepts data although it reports no free space", async () => {
  const disk = Object.assign(reportingNoSpace(new FakeDisk()), { isCopying: true });
  await using member = await openValueMember(disk);
  await member.timer.advance(11_000);
  assert.equal((await member.write(0)).kind, "txn");
});

Deno.test("a snapshot is tried again if the reported space does not show that some was freed", async () => {
  const disk = reportingNoSpace(new FakeDisk());
  await using member = await openValueMember(disk, { memoryLimitBytes: 0 });
  for (let i = 0; i < 2 * PODS; i++) await member.write(i % PODS, 15_000);
  disk.capacityBytes = disk.usedBytes + 90_000;
  await member.store.compact(member.store.revision);
  await member.timer.advance(3_000);
  disk.capacityBytes = Infinity;
  assert(!member.messages.includes("snapshot written"));
  await member.timer.advance(60_000);
  await until(() => member.messages.includes("snapshot written"));
});
