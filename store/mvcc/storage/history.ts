/**
 * The value log: every version's record, in the order of their revisions.
 *
 * Two streams: `recent` holds every record at or after the last finished compaction in exact
 * order, so watchers can replay it; `base` holds what older compactions kept, in no order. A key
 * has at most one record in `base`, older than all its records in `recent`. Of a record with a
 * large value the streams hold only the head, which is the record without that value.
 */
import { type ProtoWriter, putVarint } from "../../base/protobuf.ts";
import {
  afterRecord,
  Arena,
  copyBytes,
  DEAD,
  ownerAt,
  recordAddress,
  recordBytes,
  type Segment,
  Stream,
} from "./arena.ts";
import { type Allocate, LargeRecords } from "./large_records.ts";
import { RecordFields } from "./record.ts";
import type { VersionTable } from "./version_table.ts";

export class History {
  readonly arena: Arena;
  readonly large: LargeRecords;
  readonly recent = new Stream();
  readonly base = new Stream();
  /**
   * The part of the base that receives moved records with a lease. They expire at about the same
   * time as their neighbors; among other records they would keep sparse segments in use.
   */
  readonly leased = new Stream();
  readonly #moved = new RecordFields();
  readonly #versions: VersionTable;
  readonly #markBytes: number;
  /** Runs of `recent` with about a segment's size of whole records each, oldest first. */
  readonly #marks = [{ bytes: 0, lastRevision: 0 }];

  constructor(versions: VersionTable, segmentBytes: number) {
    this.#versions = versions;
    this.#markBytes = segmentBytes;
    this.arena = new Arena(segmentBytes);
    this.large = new LargeRecords(segmentBytes);
  }

  /**
   * Reserves the record of the next version in revision order; the caller fills it. A large record
   * is added to `large` first, and only its head is reserved here.
   */
  append(length: number, version: number, sub: number, revision: number): number {
    const address = this.arena.append(this.recent, length, version, sub);
    const segment = this.recent.segments[this.recent.segments.length - 1];
    if (segment.firstRevision === 0) segment.firstRevision = revision;
    segment.lastRevision = revision;
    const mark = this.#marks[this.#marks.length - 1];
    mark.bytes += recordBytes(length) +
      (this.large.has(version) ? this.large.lengthOf(version) : 0);
    mark.lastRevision = revision;
    if (mark.bytes >= this.#markBytes) this.#marks.push({ bytes: 0, lastRevision: revision });
    return address;
  }

  /** Points `fields` at a version's record. */
  read(version: number, fields: RecordFields): RecordFields {
    if (!this.large.has(version)) return this.readHead(version, fields);
    const record = this.large.recordOf(version);
    return fields.read(record, 0, record.length);
  }

  /** As `read`, for callers that don't need the value: a large one is left out. */
  readHead(version: number, fields: RecordFields): RecordFields {
    const address = this.#versions.addressOf(version);
    const { arena } = this;
    return fields.read(arena.bytesAt(address), arena.offsetOf(address), arena.lengthAt(address));
  }

  /** @returns a version's encoded KeyValue; its bytes never change, unless `allocate` reuses them */
  recordOf(version: number, allocate?: Allocate): Uint8Array {
    return this.large.has(version) ? this.large.recordOf(version, allocate) : this.headOf(version);
  }

  /** As `recordOf`, without a large value. */
  headOf(version: number): Uint8Array {
    return this.arena.viewAt(this.#versions.addressOf(version));
  }

  /** @returns the length of `recordOf` */
  lengthOf(version: number): number {
    if (this.large.has(version)) return this.large.lengthOf(version);
    return this.arena.lengthAt(this.#versions.addressOf(version));
  }

  /** Appends a version's record as a field of a message. */
  encodeInto(writer: ProtoWriter, field: number, version: number): void {
    const address = this.#versions.addressOf(version);
    const { arena, large } = this;
    const isLarge = large.has(version);
    const length = isLarge ? large.lengthOf(version) : arena.lengthAt(address);
    const start = arena.offsetOf(address);
    writer.reserve(length + 20);
    let at = putVarint(writer.bytes, writer.length, (field << 3) | 2);
    at = putVarint(writer.bytes, at, length);
    if (isLarge) large.copyInto(version, writer.bytes, at);
    else copyBytes(arena.bytesAt(address), start, start + length, writer.bytes, at);
    writer.length = at + length;
  }

  /** Position of a version among those of its revision. */
  subOf(version: number): number {
    return this.arena.extraAt(this.#versions.addressOf(version));
  }

  /** @returns a walk over the versions with at least this revision, oldest first. */
  walkFrom(revision: number): HistoryWalk {
    const { segments } = this.recent;
    let low = 0;
    let high = segments.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (segments[middle].lastRevision < revision) low = middle + 1;
      else high = middle;
    }
    return new HistoryWalk(this.#versions, segments, low, revision);
  }

  /**
   * @returns the newest revision that is followed by records of about these bytes, to a segment's
   * size; 0 if all records that watchers can replay take less
   */
  revisionBefore(bytes: number): number {
    const marks = this.#marks;
    for (let i = marks.length - 1, sum = 0; i > 0; i--) {
      sum += marks[i].bytes;
      if (sum >= bytes) return marks[i - 1].lastRevision;
    }
    return 0;
  }

  /** Moves the segments that hold nothing at or after a compacted revision to the base. */
  retire(revision: number): void {
    for (const segment of takeBefore(this.recent.segments, revision)) {
      if (segment.live === 0) this.arena.drop(segment);
      else this.base.segments.unshift(segment);
    }
    takeBefore(this.#marks, revision);
  }

  /** @returns a walk over the records of the base. */
  walkBase(): HistoryWalk {
    const segments = [...this.base.segments, ...this.leased.segments];
    return new HistoryWalk(this.#versions, segments, 0, 0);
  }

  /** Forgets a version and its record. */
  free(version: number): void {
    this.arena.free(this.#versions.addressOf(version));
    this.large.free(version);
    this.#versions.free(version);
  }

  /** Copies a base record to the end of the base, when a sparse segment is swept. */
  move(version: number, from: number): void {
    const { arena } = this;
    const length = arena.lengthAt(from);
    const start = arena.offsetOf(from);
    const hasLease = this.#moved.read(arena.bytesAt(from), start, length).leaseAt !== 0;
    const to = arena.append(
      hasLease ? this.leased : this.base,
      length,
      version,
      arena.extraAt(from),
    );
    copyBytes(arena.bytesAt(from), start, start + length, arena.bytesAt(to), arena.offsetOf(to));
    arena.free(from);
    this.#versions.setAddress(version, to);
  }
}

/** Removes and returns the runs that end before a revision, except the last, which is being filled. */
function takeBefore<Run extends { lastRevision: number }>(runs: Run[], revision: number): Run[] {
  let count = 0;
  while (count < runs.length - 1 && runs[count].lastRevision < revision) count++;
  return runs.splice(0, count);
}

/** A walk that stays valid while records are appended, but not across a compaction step. */
export class HistoryWalk {
  readonly #versions: VersionTable;
  readonly #segments: readonly Segment[];
  readonly #revision: number;
  #index: number;
  #unit = 0;

  constructor(
    versions: VersionTable,
    segments: readonly Segment[],
    index: number,
    revision: number,
  ) {
    this.#versions = versions;
    this.#segments = segments;
    this.#index = index;
    this.#revision = revision;
  }

  /** @returns the next live version, 0 at the end (call again after more was appended) */
  next(): number {
    for (;;) {
      const segment = this.#segments[this.#index];
      if (segment === undefined) return 0;
      if (this.#unit >= segment.used) {
        if (this.#index + 1 >= this.#segments.length) return 0;
        this.#index++;
        this.#unit = 0;
        continue;
      }
      const version = ownerAt(segment, this.#unit);
      this.#unit = afterRecord(segment, this.#unit);
      if (version !== DEAD && this.#versions.revisionOf(version) >= this.#revision) return version;
    }
  }
}

/**
 * Iterates over a segment that left its stream, yielding [version, address] of its live records.
 */
export class SegmentSweep {
  readonly segment: Segment;
  #unit = 0;
  address = 0;

  constructor(segment: Segment) {
    this.segment = segment;
  }

  /** @returns the next live version, its record at `address`; 0 at the end. */
  next(): number {
    while (this.#unit < this.segment.used) {
      const version = ownerAt(this.segment, this.#unit);
      this.address = recordAddress(this.segment, this.#unit);
      this.#unit = afterRecord(this.segment, this.#unit);
      if (version !== DEAD) return version;
    }
    return 0;
  }
}
