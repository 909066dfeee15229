/** Tests of the check for complete databases, with logs in etcd's format. */
import { deepEqual, equal } from "node:assert/strict";
import fc from "fast-check";
import { ProtoWriter } from "../base/protobuf.ts";
import { readEtcdLog } from "./etcd_log.ts";

interface Entry {
  readonly type: 0 | 1;
  readonly index: number;
  readonly data: Uint8Array;
}

function encoded(write: (writer: ProtoWriter) => void): Uint8Array {
  const writer = new ProtoWriter();
  write(writer);
  return writer.finish();
}

/** Little-endian length; its top byte holds the padding, up to seven bytes. Then the record. */
function frame(type: number, data: Uint8Array): number[] {
  const record = encoded((writer) => {
    writer.int64Field(1, type);
    writer.int64Field(2, 12345);
    writer.bytesField(3, data);
  });
  const padding = (8 - record.length % 8) % 8;
  const head = new DataView(new ArrayBuffer(8));
  const marked = padding === 0 ? 0n : (0x80n | BigInt(padding)) << 56n;
  head.setBigUint64(0, BigInt(record.length) | marked, true);
  return [...new Uint8Array(head.buffer), ...record, ...new Array(padding).fill(0)];
}

function segment(entries: readonly Entry[]): Uint8Array {
  const records = entries.map(({ type, index, data }) =>
    frame(
      2,
      encoded((writer) => {
        writer.int64Field(1, type);
        writer.int64Field(2, 1);
        writer.int64Field(3, index);
        writer.bytesField(4, data);
      }),
    )
  );
  // A record of metadata before, zeros written ahead behind.
  return Uint8Array.from([...frame(1, Uint8Array.of(1, 2)), ...records.flat(), ...new Array(64)]);
}

const text = (value: string) => new TextEncoder().encode(value);
const member = (name: string, url: string) =>
  encoded((writer) => {
    writer.int64Field(3, 7);
    writer.bytesField(4, text(JSON.stringify({ id: 7, peerURLs: [url], name })));
  });

Deno.test("a log written only by a restore has members and no command", () => {
  const log = readEtcdLog([segment([
    { type: 1, index: 1, data: member("a", "http://a:1") },
    { type: 1, index: 2, data: member("b", "http://b:1") },
  ])]);
  deepEqual(log, {
    lastCommand: 0,
    hasServed: false,
    initialCluster: ["a=http://a:1", "b=http://b:1"],
    isWhole: true,
  });
});

const entries = fc.array(
  fc.record({
    type: fc.constant(0 as const),
    data: fc.uint8Array({ maxLength: 20 }),
  }),
  { maxLength: 20 },
).map((list) => list.map((entry, i) => ({ ...entry, index: i + 1 })));

Deno.test("finds the last command in any file; truncation is detected or harmless", () => {
  fc.assert(
    fc.property(entries, fc.nat(20), fc.nat(), (list, split, cut) => {
      const files = [segment(list.slice(0, split)), segment(list.slice(split))];
      const whole = readEtcdLog(files);
      const last = list.findLast(({ data }) => data.length > 0)?.index ?? 0;
      deepEqual([whole.lastCommand, whole.hasServed, whole.isWhole], [last, list.length > 0, true]);
      const end = cut % (files[1].length + 1);
      const torn = readEtcdLog([files[0], files[1].subarray(0, end)]);
      if (torn.isWhole) equal(torn.lastCommand <= last, true);
    }),
    { numRuns: 200 },
  );
});

Deno.test("reading arbitrary bytes terminates", () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => void readEtcdLog([bytes])),
    { numRuns: 500 },
  );
});
