/** The database file of an etcd with the given history. */
import { BoltWriter } from "../../store/bolt/writer.ts";
import { encodeRevision } from "../../store/bolt/revision_walk.ts";
import { ProtoWriter } from "../../store/base/protobuf.ts";

function record(key: string, value: Uint8Array | null, revision: number): Uint8Array {
  const writer = new ProtoWriter();
  writer.bytesField(1, new TextEncoder().encode(key));
  if (value === null) return writer.finish();
  writer.int64Field(2, revision);
  writer.int64Field(3, revision);
  writer.int64Field(4, 1);
  writer.bytesField(5, value);
  return writer.finish();
}

/** @param changes in order; null = deleted */
export function snapshotOf(changes: readonly (readonly [key: string, value: Uint8Array | null])[]) {
  const entries = changes.map(([key, value], at) => ({
    key: encodeRevision(at + 2, 0, value === null),
    value: record(key, value, at + 2),
  }));
  const walk = () => {
    let at = -1;
    return {
      next: () => ++at < entries.length,
      get keyBytes() {
        return entries[at].key.length;
      },
      get valueBytes() {
        return entries[at].value.length;
      },
      get key() {
        return entries[at].key;
      },
      get value() {
        return entries[at].value;
      },
    };
  };
  const writer = new BoltWriter([{ name: "key", walk }]);
  while (writer.measure(100));
  return writer.next(writer.totalBytes)!;
}
