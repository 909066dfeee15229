/** Tests of the history that a store has after an export and an import. */
import assert from "node:assert/strict";
import { bytes, Drive, linesOf } from "../../tests/support/mvcc/drive.ts";
import { joinBytes } from "../base/join_bytes.ts";
import { BoltExport } from "./export.ts";
import { importBolt } from "./import.ts";
import { BoltReader } from "./reader.ts";

function restore({ machine }: Drive): Drive {
  const exported = new BoltExport(machine.state, { index: 1, term: 1, members: [] });
  while (exported.prepare());
  const chunks: Uint8Array[] = [];
  for (let chunk; (chunk = exported.next(1 << 20)) !== undefined;) chunks.push(chunk.slice());
  exported.close();
  const file = joinBytes(chunks);
  const reader = new BoltReader((offset, length) => file.subarray(offset, offset + length));
  const restored = new Drive();
  const writer = restored.machine.openRestore();
  for (const chunk of importBolt(reader)) assert.equal(writer.push(chunk), undefined);
  assert.equal(writer.finish(), undefined);
  return restored;
}

function eventsFrom({ machine }: Drive, startRevision: number): string[] {
  const lines: string[] = [];
  const request = { key: bytes("a"), rangeEnd: bytes("z"), startRevision };
  const watcher = machine.watch(request, (notice) => void lines.push(...linesOf(notice)));
  while (machine.watches.catchUpStep(1000));
  assert("cancel" in watcher);
  watcher.cancel();
  return lines;
}

Deno.test("a watch from the compacted revision gets its events after a restore", () => {
  for (const revision of [2, 3, 4, 5, 6]) {
    const drive = new Drive();
    drive.put("a", "1");
    drive.put("b", "1");
    drive.put("a", "2");
    drive.delete("a", "c");
    drive.put("b", "2");
    drive.compact(revision);
    drive.settle();
    const restored = restore(drive);
    const events = eventsFrom(restored, revision);
    assert.equal(events[0].split(" ")[2], String(revision));
    assert.deepEqual(events, eventsFrom(drive, revision));
    // The next compaction frees the restored records too.
    for (const one of [drive, restored]) {
      one.put("c", "1");
      one.compact(7);
      one.settle();
      assert.equal(one.machine.state.kv.versions.count, 2);
    }
    assert.equal(restored.hash(), drive.hash());
  }
});
