/** Tests of the removal of compacted values from a member's files. */
import assert from "node:assert/strict";
import { FakeDisk } from "../../tests/fakes/disk.ts";
import { FakeTimer, seededRandom } from "../../tests/fakes/timer.ts";
import { LocalStore } from "./local_store.ts";
import { openMember } from "./open.ts";

const bytes = (text: string) => new TextEncoder().encode(text);

async function open(disk: FakeDisk) {
  const timer = new FakeTimer();
  const deps = { disk, timer, random: seededRandom(1), log: () => {} };
  const opened = await openMember({ dataDirectory: "/d", segmentBytes: 32_768 }, deps);
  const store = new LocalStore(opened);
  const put = (key: string, value: string) =>
    store.put({ kind: "put", key: bytes(key), value: bytes(value) });
  const release = async (meanwhile: (step: number) => unknown = () => {}) => {
    let kind = "";
    void opened.releaseFiles().then((outcome) => kind = outcome.kind);
    for (let step = 0; kind === ""; step++) {
      await meanwhile(step);
      await timer.advance(100);
    }
    return kind;
  };
  return { machine: opened.member.machine, put, release, store, timer };
}

/** @returns the extensions of the files that contain a text after a power loss */
function filesWith(disk: FakeDisk, text: string): string[] {
  const after = disk.crash();
  return after.paths().filter((path) => {
    const file = after.open(path, { create: false });
    const content = new Uint8Array(file.size());
    file.readAt(0, content);
    return new TextDecoder().decode(content).includes(text);
  }).map((path) => path.split(".").at(-1)!);
}

for (const situation of ["idle", "written to", "read by a backup", "restarted"]) {
  Deno.test(`no file keeps a compacted value of a member that is ${situation}`, async () => {
    let disk = new FakeDisk();
    let member = await open(disk);
    await member.put("large", "password".repeat(500));
    assert.equal(await member.release(), "released");
    await member.put("small", "password");
    const incoming = disk.open("/d/snapshots/02-01.snap.incoming", { create: true });
    incoming.writeAt(0, bytes("password"));
    await Promise.all([incoming.sync(), disk.syncDirectory("/d/snapshots")]);
    for (const key of ["large", "small"]) await member.put(key, "sealed");
    const backup = situation === "read by a backup" ? member.machine.openSnapshot() : null;
    await member.store.compact(member.store.revision);
    assert.deepEqual(filesWith(disk, "password"), ["wal", "snap", "snap", "incoming"]);
    if (situation === "restarted") member = await open(disk = disk.crash());

    const outcome = await member.release(async (step) => {
      if (step === 20) backup?.close();
      if (situation === "written to") await member.put("other", `${step}`);
    });
    assert.equal(outcome, "released");
    assert.deepEqual(filesWith(disk, "password"), []);
    const { store } = await open(disk.crash());
    assert.equal(store.revision, member.store.revision);
    const found = await store.range({ kind: "range", key: bytes("large") });
    assert.deepEqual(found.kind === "range" && found.kvs[0].value, bytes("sealed"));
  });
}

Deno.test("a release of files reports a full disk and a stop", async () => {
  const disk = Object.assign(new FakeDisk(), { isCopying: true });
  const { release, store } = await open(disk);
  disk.capacityBytes = disk.usedBytes;
  assert.equal(await release(), "noSpace");
  await store.close();
  const other = await open(new FakeDisk());
  assert.equal(await other.release(() => other.store.close()), "stopped");
});

Deno.test("a release of files completes on a disk that needs minutes for each snapshot", async () => {
  const disk = new FakeDisk();
  const { put, release, store, timer } = await open(disk);
  for (const value of ["password", "sealed"]) await put("key", value);
  await store.compact(store.revision);
  let snapshots = 0;
  const now = timer.now.bind(timer);
  timer.now = () => now() + snapshots * 15 * 60_000;
  const syncDirectory = disk.syncDirectory.bind(disk);
  disk.syncDirectory = (path) => {
    if (path === "/d/snapshots") snapshots++;
    return syncDirectory(path);
  };
  assert.equal(await release(), "released");
  assert(snapshots >= 2);
  assert.deepEqual(filesWith(disk, "password"), []);
});
