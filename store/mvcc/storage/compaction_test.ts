/** Tests of the memory that compaction frees. */
import assert from "node:assert/strict";
import { Drive } from "../../../tests/support/mvcc/drive.ts";

const VALUE = "v".repeat(200);

function compact(drive: Drive) {
  drive.compact(drive.machine.revision);
  drive.settle();
}

/** Writes Events with a lease between pods and heartbeats, and deletes the pods after a compaction. */
function withEvents() {
  const drive = new Drive(8192);
  drive.grant(1n);
  for (let at = 0; at < 1000; at++) {
    for (let i = 0; i < 2; i++) drive.put(`event/${at}/${i}`, VALUE, { lease: 1n });
    drive.put(`pod/${at}`, VALUE);
    for (let i = 0; i < 4; i++) drive.put("heartbeat", VALUE);
  }
  compact(drive);
  drive.delete("pod/", "pod0");
  drive.put("heartbeat", VALUE);
  compact(drive);
  return drive;
}

Deno.test("keys with a lease don't retain the memory of deleted keys beside them", () => {
  const drive = withEvents();
  const { arena } = drive.machine.state.kv.history;
  assert(
    arena.allocatedBytes < 1.2 * arena.liveBytes,
    `${arena.allocatedBytes} ${arena.liveBytes}`,
  );
  drive.revoke(1n);
  drive.put("heartbeat", VALUE);
  compact(drive);
  assert(arena.allocatedBytes <= 4 * 8192, `${arena.allocatedBytes}`);
});

Deno.test("a snapshot has the keys with a lease that compaction has moved", () => {
  const drive = withEvents();
  const restored = new Drive();
  const restore = restored.machine.openRestore();
  assert.equal(restore.push(drive.snapshot()), undefined);
  assert.equal(restore.finish(), undefined);
  assert.equal(restored.machine.state.kv.existingCount, 2001);
  assert.equal(restored.hash(), drive.hash());
});
