/** Tests of one member with deltas in its log, and of changes of its storage version. */
import assert from "node:assert/strict";
import { FakeDisk } from "../../tests/fakes/disk.ts";
import { FakeTimer, seededRandom, settle } from "../../tests/fakes/timer.ts";
import type { StoreOptions } from "./config.ts";
import { LocalStore } from "./local_store.ts";
import { openMember } from "./open.ts";

const key = new TextEncoder().encode("pod");
const NOISE = Uint8Array.from({ length: 8_000 }, (_, i) => Math.imul(i * i, 0x9e3779b1) >>> 24);
const valueAt = (revision: number) => NOISE.with(100, revision);

async function open(disk: FakeDisk, options: Partial<StoreOptions> = {}) {
  const timer = new FakeTimer();
  const deps = { disk, timer, random: seededRandom(1), log: () => {} };
  const opened = await openMember({ dataDirectory: "/d", segmentBytes: 32_768, ...options }, deps);
  const store = new LocalStore(opened);
  /** @returns the bytes that were written to the disk */
  const update = async (count: number) => {
    const before = disk.writtenBytes;
    for (let i = 0; i < count; i++) {
      const { revision } = store;
      const value = revision === 1 ? 0 : revision;
      await store.txn({
        kind: "txn",
        compare: [{ key, target: "mod", result: "equal", value }],
        success: [{ kind: "put", key, value: valueAt(revision + 1) }],
        failure: [],
      });
    }
    return disk.writtenBytes - before;
  };
  const change = async () => {
    let kind = "";
    void opened.versions.raise().then((outcome) => kind = outcome.kind);
    while (kind === "") await timer.advance(100);
    return kind;
  };
  const assertHistory = async (last: number) => {
    assert.equal(store.revision, last);
    for (let revision = 2; revision <= last; revision++) {
      const found = await store.range({ kind: "range", key, revision });
      assert.deepEqual(found.kind === "range" && found.kvs[0].value, valueAt(revision));
    }
  };
  return { assertHistory, change, store, update };
}

/** The versions in the heads of segments and snapshots. */
function fileVersions(disk: FakeDisk): number[] {
  const versions = disk.paths().filter((path) => /\.(wal|snap)$/.test(path)).map((path) => {
    const byte = new Uint8Array(1);
    disk.open(path, { create: false }).readAt(path.endsWith(".wal") ? 26 : 24, byte);
    return byte[0];
  });
  return [...new Set(versions)].sort();
}

Deno.test("a new store logs what changed, and restores the values at a start", async () => {
  const disk = new FakeDisk();
  const { update } = await open(disk);
  await update(1);
  assert.ok(await update(50) < 50 * 300);
  assert.deepEqual(fileVersions(disk), [2]);
  await (await open(disk.crash())).assertHistory(52);
});

Deno.test("a member that proposes no deltas logs whole values", async () => {
  const disk = new FakeDisk();
  const { update } = await open(disk, { proposesDeltas: false });
  assert.ok(await update(10) > 10 * NOISE.length);
  await (await open(disk.crash())).assertHistory(11);
});

Deno.test("an existing store keeps version 1 until it is raised", async () => {
  const disk = new FakeDisk();
  await (await open(disk, { storageVersion: 1 })).store.close();
  const { change, update } = await open(disk);
  assert.ok(await update(10) > 10 * NOISE.length);
  assert.deepEqual(fileVersions(disk), [1]);
  assert.equal(await change(), "changed");
  await update(1);
  const again = await open(disk.crash());
  assert.equal(again.store.status().formatVersion, 2);
  await again.assertHistory(12);
});

Deno.test("short deltas of long values cause a snapshot, which bounds the work of a start", async () => {
  const disk = new FakeDisk();
  const { update } = await open(disk, { snapshotLogBytes: 100_000 });
  const snapshots = () => disk.paths().filter((path) => path.endsWith(".snap")).length;
  await update(45);
  assert.equal(snapshots(), 1);
  await update(10);
  while (snapshots() < 2) await settle();
  await (await open(disk.crash())).assertHistory(56);
});
