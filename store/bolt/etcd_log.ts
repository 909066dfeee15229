/**
 * Reads as much of etcd's write-ahead log as is needed to check that its database is complete.
 * Source: etcd server/storage/wal (frames), raftpb (entries).
 */
import { ProtoReader } from "../base/protobuf.ts";

export interface EtcdLog {
  /** Index of the last entry that carries a command; 0 without one. */
  readonly lastCommand: number;
  /** An etcd has served from it; `etcdctl snapshot restore` alone writes only members. */
  readonly hasServed: boolean;
  /** The members that the log begins with, `name=url` for each of their URLs. */
  readonly initialCluster: readonly string[];
  /** It ends where a frame ends, not within one. */
  readonly isWhole: boolean;
}

const FRAME_HEAD_BYTES = 8;
const ENTRY_RECORD = 2;
const NORMAL_ENTRY = 0;
const CHANGE_ENTRY = 1;
const decoder = new TextDecoder();

/** @param segments whole files, oldest first */
export function readEtcdLog(segments: readonly Uint8Array[]): EtcdLog {
  let lastCommand = 0;
  let hasServed = false;
  let isWhole = true;
  const initialCluster: string[] = [];
  for (const segment of segments) {
    for (const record of recordsOf(segment)) {
      const entry = record === null ? null : readEntry(record);
      if (entry === null) isWhole = false;
      if (entry === null || entry === "other") continue;
      const { type, index, data } = entry;
      if (type === NORMAL_ENTRY) hasServed = true;
      if (type === NORMAL_ENTRY && data.length > 0) lastCommand = Math.max(lastCommand, index);
      if (type === CHANGE_ENTRY && !hasServed) initialCluster.push(...memberOf(data));
    }
  }
  return { lastCommand, hasServed, initialCluster, isWhole };
}

/**
 * Yields the records up to the preallocated zeros; ends with null if the file ends within a frame.
 */
function* recordsOf(segment: Uint8Array): Generator<Uint8Array | null> {
  const view = new DataView(segment.buffer, segment.byteOffset, segment.byteLength);
  for (let at = 0; at + FRAME_HEAD_BYTES <= segment.length;) {
    const head = view.getBigUint64(at, true);
    if (head === 0n) return;
    const length = Number(head & 0xff_ffff_ffff_ffffn);
    const padding = head >> 63n === 1n ? Number((head >> 56n) & 7n) : 0;
    at += FRAME_HEAD_BYTES;
    if (at + length + padding > segment.length) return yield null;
    yield segment.subarray(at, at + length);
    at += length + padding;
  }
}

type EntryFields = { readonly type: number; readonly index: number; readonly data: Uint8Array };

function readEntry(record: Uint8Array): EntryFields | "other" | null {
  const reader = new ProtoReader(record);
  let kind = 0;
  let body = new ProtoReader();
  while (reader.next()) {
    if (reader.field === 1) kind = reader.enumValue();
    else if (reader.field === 3) body = reader.message();
    else reader.skip();
  }
  if (reader.failed) return null;
  if (kind !== ENTRY_RECORD) return "other";
  const entry = { type: 0, index: 0, data: new Uint8Array(0) as Uint8Array };
  while (body.next()) {
    if (body.field === 1) entry.type = body.enumValue();
    else if (body.field === 3) entry.index = body.int64();
    else if (body.field === 4) entry.data = body.bytes();
    else body.skip();
  }
  return body.failed ? null : entry;
}

/** The context of a membership change is the member as JSON. */
function memberOf(change: Uint8Array): string[] {
  const reader = new ProtoReader(change);
  let context: Uint8Array = new Uint8Array(0);
  while (reader.next()) {
    if (reader.field === 4) context = reader.bytes();
    else reader.skip();
  }
  try {
    const { name, peerURLs } = JSON.parse(decoder.decode(context));
    return Array.isArray(peerURLs) ? peerURLs.map((url) => `${name ?? ""}=${url}`) : [];
  } catch {
    return [];
  }
}
