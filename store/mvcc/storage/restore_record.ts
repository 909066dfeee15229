/** Restores one record of a snapshot into an empty map. */
import type { LeaseTable } from "../lease/lease_table.ts";
import { hashKey } from "./key_table.ts";
import type { Kv } from "./kv.ts";
import { LARGE_VALUE_BYTES } from "./large_records.ts";
import { RecordFields } from "./record.ts";

export interface RestoredRecord {
  readonly kv: Kv;
  readonly leases: LeaseTable;
  readonly record: Uint8Array;
  /** If set, `record` lacks its value, and the whole one is this delta from the key's next record. */
  readonly replaced?: { readonly length: number; readonly delta: Uint8Array };
  readonly sub: number;
  readonly tombstone: boolean;
  readonly base: boolean;
  /** Revision of the snapshot. */
  readonly lastRevision: number;
}

/** @returns false when the record is malformed or out of order. */
export function restoreRecord(restored: RestoredRecord): boolean {
  const { kv, leases, record, replaced, tombstone, base } = restored;
  const { keys, versions, history, order } = kv;
  const fields = new RecordFields().read(record, 0, record.length);
  if (!isCanonical(record, fields, tombstone)) return false;
  const { keyStart, keyEnd, modRevision, lease } = fields;
  if (modRevision > restored.lastRevision) return false;
  const hash = hashKey(record, keyStart, keyEnd);
  let id = keys.find(record, keyStart, keyEnd, hash);
  const isNew = id < 0;
  if (isNew) id = keys.insert(hash);
  const newest = keys.newest(id);
  if (newest !== 0 && (base || versions.revisionOf(newest) > modRevision)) return false;
  const existed = newest !== 0 && !versions.isTombstone(newest);
  const version = versions.allocate();
  const isLarge = fields.valueEnd - fields.valueStart >= LARGE_VALUE_BYTES;
  const { filed, large } = history;
  const isFiled = replaced === undefined &&
    filed.add(version, record, fields.valueStart, fields.valueEnd);
  if (replaced !== undefined) large.addDelta(version, replaced.length, replaced.delta);
  else if (isLarge && !isFiled) large.add(version, new Uint8Array(record));
  const head = isLarge || isFiled ? withoutValue(fields) : record;
  const count = fields.version;
  const had = existed ? history.readHead(newest, fields).lease : 0n;
  const address = base
    ? history.appendToBase(head.length, version, restored.sub)
    : history.append(head.length, version, restored.sub, modRevision);
  history.arena.bytesAt(address).set(head, history.arena.offsetOf(address));
  versions.set(version, id, hash, address, modRevision, newest, tombstone);
  if (large.deltaOf(newest) !== undefined) {
    if (history.isInArena(version) || !large.link(newest, version)) return false;
  } else if (isLarge && replaced === undefined) {
    large.noteReplaced(newest, version, count);
    large.shrinkReplaced();
  }
  keys.setNewest(id, version);
  if (isNew) order.insert(id, !tombstone, record, keyStart, keyEnd);
  else if (existed === tombstone) order.setExists(!tombstone, record, keyStart, keyEnd);
  leases.move(id, had, lease);
  if (existed === tombstone) kv.existingCount += tombstone ? -1 : 1;
  return true;
}

function withoutValue({ bytes, valueTag, valueEnd }: RecordFields): Uint8Array {
  if (valueEnd === bytes.length) return bytes.subarray(0, valueTag);
  const head = new Uint8Array(bytes.length - (valueEnd - valueTag));
  head.set(bytes.subarray(0, valueTag));
  head.set(bytes.subarray(valueEnd), valueTag);
  return head;
}

/** True if the bytes are as `record.ts` writes them: nothing missing, nothing left over. */
function isCanonical(record: Uint8Array, fields: RecordFields, tombstone: boolean): boolean {
  const { keyStart, keyEnd, valueEnd, leaseAt, modRevision } = fields;
  if (record[0] !== 0x0a || keyEnd <= keyStart || keyEnd > record.length) return false;
  if (!(modRevision > 0) || !(valueEnd <= record.length)) return false;
  if (!tombstone && !(fields.createRevision > 0 && fields.version > 0)) return false;
  if (leaseAt === 0) return valueEnd === record.length;
  return record[leaseAt - 1] === 0x30 && record.length - leaseAt <= 10 &&
    record.length > leaseAt && record[record.length - 1] < 128;
}
