/**
 * The events of one or several whole revisions, made once and shared by every watcher of a range.
 * It holds views of the records, which stay valid, so it doesn't read the map again.
 * Source: etcd v3.6 kv.proto Event { type 1, kv 2, prev_kv 3 }; WatchResponse.events is field 11.
 */
import { ProtoWriter, varintSize } from "../../base/protobuf.ts";
import type { Kv } from "../storage/kv.ts";
import { RecordFields } from "../storage/record.ts";
import type { StoreEvent } from "../types.ts";

const EVENTS_FIELD = 11;
/** A writer reserves this much for each varint. */
const VARINT_ROOM = 10;
/** Most batches hold a single put, so they share their empty fields. */
const NOTHING: never[] = [];

export interface EventOptions {
  readonly prevKv: boolean;
  readonly noPut: boolean;
  readonly noDelete: boolean;
}

export class EventBatch {
  readonly kind = "events";
  /** The watcher has now seen everything up to here. */
  readonly revision: number;
  readonly #records: Uint8Array[] = [];
  /** As long as `#records` if previous values were requested, else empty. */
  #previous: (Uint8Array | undefined)[] = NOTHING;
  /** As long as `#records` when one of them is a deletion, else empty. */
  #deleted: boolean[] = NOTHING;
  #events: readonly StoreEvent[] | undefined;
  #encoded: Uint8Array | undefined;
  #ends: readonly number[] = [];
  #wasWritten = false;

  /** @param revision last revision the batch covers. */
  constructor(kv: Kv, versions: readonly number[], options: EventOptions, revision: number) {
    this.revision = revision;
    for (const version of versions) {
      const deleted = kv.versions.isTombstone(version);
      if (deleted ? options.noDelete : options.noPut) continue;
      if (deleted || this.#deleted !== NOTHING) this.#noteDeleted(deleted);
      this.#records.push(kv.history.recordOf(version));
      if (!options.prevKv) continue;
      const previous = kv.versions.previousOf(version);
      const shown = previous !== 0 && !kv.versions.isTombstone(previous) &&
        kv.versions.revisionOf(version) - 1 >= kv.compactRevision;
      if (this.#previous === NOTHING) this.#previous = [];
      this.#previous.push(shown ? kv.history.recordOf(previous) : undefined);
    }
  }

  #noteDeleted(deleted: boolean): void {
    if (this.#deleted === NOTHING) this.#deleted = this.#records.map(() => false);
    this.#deleted.push(deleted);
  }

  /** Events in the batch; 0 when all were filtered out. */
  get size(): number {
    return this.#records.length;
  }

  /** The events as objects, made on first use and shared; not to be changed. */
  get events(): readonly StoreEvent[] {
    return this.#events ??= this.#records.map((record, i) => {
      const kv = keyValueOf(record);
      const previous = this.#previous[i];
      const type = this.#deleted[i] ? "delete" as const : "put" as const;
      return previous === undefined ? { type, kv } : { type, kv, prevKv: keyValueOf(previous) };
    });
  }

  /** The events as repeated field 11 of an etcd WatchResponse, made on first use and shared. */
  get encoded(): Uint8Array {
    return this.#encoded ??= this.#encode();
  }

  /** Where each event ends in `encoded`, for splitting a large batch. */
  get encodedEnds(): readonly number[] {
    this.#encoded ??= this.#encode();
    return this.#ends;
  }

  /** The length of `encoded`. */
  get encodedLength(): number {
    if (this.#encoded !== undefined) return this.#encoded.length;
    let length = 0;
    for (let i = 0; i < this.#records.length; i++) length += fieldSize(this.#eventLength(i));
    return length;
  }

  /** True after the first `encodeInto`. */
  get wasWritten(): boolean {
    return this.#wasWritten;
  }

  /** Appends `encoded`. Most batches are sent once, so the first call makes no shared copy. */
  encodeInto(writer: ProtoWriter): void {
    if (this.#wasWritten) return writer.raw(this.encoded);
    this.#wasWritten = true;
    for (let i = 0; i < this.#records.length; i++) this.#writeEvent(writer, i);
  }

  #encode(): Uint8Array {
    const writer = new ProtoWriter(this.encodedLength + VARINT_ROOM);
    this.#ends = this.#records.map((_, i) => {
      this.#writeEvent(writer, i);
      return writer.length;
    });
    return writer.view();
  }

  #writeEvent(writer: ProtoWriter, i: number): void {
    writer.varint((EVENTS_FIELD << 3) | 2);
    writer.varint(this.#eventLength(i));
    if (this.#deleted[i]) writer.int64Field(1, 1);
    writer.bytesFieldAlways(2, this.#records[i]);
    writer.bytesField(3, this.#previous[i]);
  }

  #eventLength(i: number): number {
    const previous = this.#previous[i];
    return (this.#deleted[i] ? 2 : 0) + fieldSize(this.#records[i].length) +
      (previous === undefined ? 0 : fieldSize(previous.length));
  }
}

/** @returns the bytes of a length-delimited field with a number below 16 */
function fieldSize(length: number): number {
  return 1 + varintSize(length) + length;
}

const fields = new RecordFields();

function keyValueOf(record: Uint8Array): StoreEvent["kv"] {
  return fields.read(record, 0, record.length).toKeyValue();
}
