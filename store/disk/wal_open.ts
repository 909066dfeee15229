/**
 * Recovery of the write-ahead log: reads every segment, truncates a torn tail, rejects other
 * damage. If a frame that was once durable is unreadable, the member stops.
 * Source: Ongaro's thesis section 3.8; Alagappan et al., "Protocol-Aware Recovery" (FAST '18).
 */
import type { Disk, DiskFile } from "../interfaces.ts";
import type { Entry, HardState } from "../raft/types.ts";
import { findLaterFrame, readFrame } from "./record.ts";
import {
  type ClosedSegment,
  segmentName,
  Wal,
  type WalIdentity,
  type WalOptions,
  ZEROS_AHEAD_BYTES,
} from "./wal.ts";
import { decodeBatch, type SegmentHead, type SnapshotMarker } from "./wal_record.ts";
import { readZerosNote, writeZerosNote, zerosNotePath } from "./zeros_note.ts";

const NO_DATA = new Uint8Array(0);

/** Everything the log's segments hold, replaced entries left out. */
export interface WalContents {
  readonly identity: WalIdentity;
  /** Number of the oldest segment; those before a kept snapshot are removed. */
  readonly firstSegment: number;
  readonly hardState: HardState;
  /** Without a gap; the first may lie before the newest marker. */
  readonly entries: readonly Entry[];
  /** Oldest first. */
  readonly markers: readonly SnapshotMarker[];
  /** Bytes of a torn last write that were cut off, 0 after a clean stop. */
  readonly tornBytes: number;
}

export type WalOpened =
  | { readonly kind: "opened"; readonly wal: Wal; readonly contents: WalContents }
  | {
    readonly kind: "damaged";
    readonly path: string;
    readonly offset: number;
    readonly detail: string;
  };

/** @returns whether the directory holds a log at all */
export function walExists(disk: Disk, directory: string): boolean {
  return segmentsOf(disk, directory).length > 0;
}

/**
 * Opens the log of a directory and makes it ready for appending.
 * @param snapshotIndex the entries up to it are returned without their data, which can be several
 * times as large as the store
 * @returns the log and its contents, or where the damage lies
 * Errors: rejects with Deno's error when a file can't be read or cut.
 */
export async function openWal(
  disk: Disk,
  directory: string,
  options: WalOptions,
  snapshotIndex: number = 0,
): Promise<WalOpened> {
  for (const name of disk.list(directory)) {
    if (name.endsWith(".wal.tmp")) disk.remove(`${directory}/${name}`);
  }
  const names = segmentsOf(disk, directory);
  const replay = new Replay(snapshotIndex);
  const zeros = readZerosNote(disk, directory);
  const closed: ClosedSegment[] = [];
  let last: { file: DiskFile; scan: SegmentScan } | null = null;
  for (let i = 0; i < names.length; i++) {
    const path = `${directory}/${names[i]}`;
    const isLast = i === names.length - 1;
    const file = disk.open(path, { create: false });
    const bytes = new Uint8Array(file.size());
    readAll(file, bytes);
    replay.startSegment(isLast);
    const scan = scanSegment(bytes, replay);
    const hasZeros = isLast && zeros?.areKept === true &&
      (scan.head?.segment ?? 0) >= zeros.segment;
    const detail = scan.damage ?? disagreement(scan, { isLast, replay, name: names[i] }) ??
      (hasZeros && isCutOff(bytes, scan, zeros.segmentBytes) ? cutOff(directory) : null);
    if (detail !== null) {
      file.close();
      return { kind: "damaged", path, offset: scan.position, detail };
    }
    if (isLast) {
      // Unsynced writes of a killed process are only in the page cache, and a power loss can still
      // drop them.
      if (scan.leftoverEnd > 0) {
        // Until the zeros are back, a crash leaves a log without them.
        if (zeros !== null) await writeZerosNote(disk, directory, { ...zeros, areKept: false });
        await cutTail(file, scan.position);
      } else await file.sync();
      last = { file, scan };
    } else {
      file.close();
      closed.push({ path, lastIndex: replay.lastIndex });
    }
  }
  await disk.syncDirectory(directory);
  if (last === null || last.scan.head === null) throw new Error("openWal needs an existing log");
  const { file, scan } = last;
  const current = {
    file,
    head: last.scan.head,
    position: scan.position,
    sequence: scan.sequence,
    lastIndex: replay.lastIndex,
  };
  const contents = replay.contents(Math.max(0, scan.leftoverEnd - scan.position));
  const hardState = contents.hardState;
  return {
    kind: "opened",
    wal: new Wal({
      disk,
      directory,
      options,
      closed,
      current,
      hardState,
      zeros: last.scan.leftoverEnd > 0 ? null : zeros,
    }),
    contents,
  };
}

function segmentsOf(disk: Disk, directory: string): string[] {
  return disk.list(directory).filter((name) => /^[0-9a-f]{16}\.wal$/.test(name)).sort();
}

function readAll(file: DiskFile, bytes: Uint8Array): void {
  for (let at = 0; at < bytes.length;) {
    const count = file.readAt(at, bytes.subarray(at));
    if (count === 0) throw new Error(`${file.path} shrank while it was read`);
    at += count;
  }
}

/** How far one segment could be read. */
interface SegmentScan {
  readonly head: SegmentHead | null;
  /** The offset of the next frame, or of the damage. */
  readonly position: number;
  readonly sequence: number;
  /** Length of the last intact frame. */
  readonly lastFrameBytes: number;
  /** One past the last byte of a torn write, 0 when there is none. */
  readonly leftoverEnd: number;
  readonly damage: string | null;
}

function scanSegment(bytes: Uint8Array, replay: Replay): SegmentScan {
  let position = 0;
  let sequence = 0;
  let salt = 0;
  let lastFrameBytes = 0;
  const scan = (damage: string | null, leftoverEnd = 0): SegmentScan => {
    const { segmentHead: head } = replay;
    return { head, position, sequence, lastFrameBytes, leftoverEnd, damage };
  };
  while (true) {
    const frame = readFrame(bytes, position, { sequence, salt });
    if (frame.kind === "damaged") return scan(frame.detail);
    if (frame.kind !== "frame") {
      if (sequence === 0) return scan("the segment's head is missing");
      const afterSequence = sequence - 1;
      const later = findLaterFrame(bytes, position + 1, { afterSequence, salt });
      if (later < 0) return scan(null, lastNonZero(bytes, position));
      return scan(`unreadable, yet an intact frame follows at offset ${later}`);
    }
    const range = { start: frame.payloadStart, end: frame.payloadEnd };
    const problem = decodeBatch(bytes, range, replay) ?? replay.problem;
    if (problem !== null) return scan(problem);
    if (sequence === 0) {
      if (replay.segmentHead === null) return scan("the segment's head is missing");
      salt = replay.segmentHead.salt;
    }
    lastFrameBytes = frame.next - position;
    position = frame.next;
    sequence++;
  }
}

/** Checks that a readable segment is consistent with its neighbours. */
function disagreement(
  scan: SegmentScan,
  place: { readonly isLast: boolean; readonly replay: Replay; readonly name: string },
): string | null {
  if (!place.isLast && scan.leftoverEnd > 0) return "a torn write in a segment that others follow";
  if (scan.head !== null && segmentName(scan.head.segment) !== place.name) {
    return `the file's header has segment number ${scan.head.segment}`;
  }
  return place.replay.problem;
}

/**
 * True if the file ends inside a write, or right behind one. Writes that are as large as the zeros
 * ahead, or cross the end of the segment, may end so by themselves.
 */
function isCutOff(bytes: Uint8Array, scan: SegmentScan, segmentBytes: number): boolean {
  const { lastFrameBytes, position, sequence } = scan;
  const salt = scan.head?.salt ?? 0;
  const next = readFrame(bytes, position, { sequence, salt });
  const end = next.kind === "torn"
    ? next.end
    : bytes.length === position
    ? position + 1
    : undefined;
  return end !== undefined && end <= segmentBytes && end - position < ZEROS_AHEAD_BYTES &&
    lastFrameBytes < ZEROS_AHEAD_BYTES;
}

function cutOff(directory: string): string {
  return "the file was cut off, as by a copy that broke off: copy it again (if the disk was full " +
    `when the member stopped, delete ${zerosNotePath(directory)} and start again)`;
}

async function cutTail(file: DiskFile, position: number): Promise<void> {
  const size = file.size();
  file.truncate(position);
  file.allocate(size);
  await file.sync();
}

/** @returns one past the last byte from `from` on that is not zero, 0 when all are */
function lastNonZero(bytes: Uint8Array, from: number): number {
  for (let at = bytes.length - 1; at >= from; at--) if (bytes[at] !== 0) return at + 1;
  return 0;
}

/** Applies records in order, as the member once did. */
class Replay {
  segmentHead: SegmentHead | null = null;
  /** Checks the invariants of an undamaged log. */
  problem: string | null = null;
  #identity: WalIdentity | null = null;
  #firstSegment = 0;
  #previousSegment = 0;
  #hardState: HardState = { term: 0, vote: 0n, commit: 0 };
  #entries: Entry[] = [];
  #markers: SnapshotMarker[] = [];
  #floor = 0;
  #isLast = false;

  constructor(readonly snapshotIndex: number) {}

  get lastIndex(): number {
    return this.#entries.at(-1)?.index ?? this.#floor;
  }

  /**
   * Entries of full segments are views: one large buffer is returned to the kernel when they are
   * applied, many small ones are not. Those of the last one are copied, as most of it can be zeros.
   */
  startSegment(isLast: boolean): void {
    this.#isLast = isLast;
    this.segmentHead = null;
  }

  head(head: SegmentHead): void {
    this.segmentHead = head;
    if (this.#identity === null) this.#identity = head;
    else if (
      head.clusterId !== this.#identity.clusterId || head.memberId !== this.#identity.memberId
    ) this.problem ??= "the segment belongs to another member or cluster";
    if (this.#firstSegment === 0) this.#firstSegment = head.segment;
    if (this.#previousSegment !== 0 && head.segment !== this.#previousSegment + 1) {
      this.problem ??= `segment ${this.#previousSegment + 1} is missing before this one`;
    }
    this.#previousSegment = head.segment;
  }

  hardState(hardState: HardState): void {
    this.#hardState = hardState;
  }

  entry(entry: Entry): void {
    const first = this.#entries[0]?.index ?? entry.index;
    if (entry.index < first) this.#entries.length = 0;
    else if (this.#entries.length > 0) {
      if (entry.index > this.lastIndex + 1) {
        this.problem ??= `entry ${entry.index} follows entry ${this.lastIndex}`;
      }
      this.#entries.length = Math.min(this.#entries.length, entry.index - first);
    }
    if (entry.index <= this.snapshotIndex) this.#entries.push({ ...entry, data: NO_DATA });
    else this.#entries.push(this.#isLast ? { ...entry, data: entry.data.slice() } : entry);
  }

  marker(marker: SnapshotMarker): void {
    this.#markers.push(marker);
    const first = this.#entries[0]?.index ?? marker.index;
    const held = this.#entries[marker.index - first];
    // A leader's snapshot replaces a log that does not reach it; a local one leaves the log
    // unchanged.
    if (held?.term === marker.term) return;
    if (this.lastIndex < marker.index || held !== undefined) {
      this.#entries.length = 0;
      this.#floor = marker.index;
    }
  }

  contents(tornBytes: number): WalContents {
    if (this.#identity === null) throw new Error("a log without a segment was replayed");
    return {
      identity: { clusterId: this.#identity.clusterId, memberId: this.#identity.memberId },
      firstSegment: this.#firstSegment,
      hardState: this.#hardState,
      entries: this.#entries,
      markers: this.#markers,
      tornBytes,
    };
  }
}
