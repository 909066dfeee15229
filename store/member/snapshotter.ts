/**
 * Writes a snapshot in time slices when the log has grown enough, and removes the data that it
 * replaces. Everything that the oldest kept snapshot needs is retained.
 */
import { isDiskFull } from "../disk/disk_full.ts";
import {
  KEPT_SNAPSHOTS,
  removeOtherSnapshots,
  type SnapshotHead,
  snapshotName,
  SnapshotWriter,
} from "../disk/snapshot_file.ts";
import type { Wal } from "../disk/wal.ts";
import type { SnapshotMarker } from "../disk/wal_record.ts";
import type { SnapshotViewer } from "../mvcc/snapshot.ts";
import type { Disk, Log, Timer } from "../interfaces.ts";
import type { SnapshotMeta } from "../raft/types.ts";

/** Size of one slice; a quarter of this while writes are pending. */
const SLICE_BYTES = 256 * 1024;
const BUSY_SLICE_BYTES = 64 * 1024;
/**
 * A snapshot is written twice as fast as the log, in slices up to this size. Otherwise heavy writes
 * would delay it without limit, and with it compaction and the removal of the log.
 */
const CATCH_UP = { factor: 2, sliceBytes: 2 * 1024 * 1024 } as const;
/** Bytes written to the disk together; the log's next sync may have to wait for them. */
const FLUSH_BYTES = 4 * 1024 * 1024;
/**
 * While clients write, and the snapshot is ahead of `CATCH_UP`, it is flushed in smaller parts, and
 * rests after each for a multiple of the time that the part took.
 */
const GENTLE = { flushBytes: 512 * 1024, restFactor: 2, maxRestMillis: 50 } as const;
/** Clients count as writing for this long after an entry. */
const WRITING_MILLIS = 100;
/** Time between attempts on a full disk; each attempt costs a copy of small tables. */
const FULL_DISK_REST_MILLIS = 1_000;

/**
 * A start restores the values of deltas in the log, which takes time but no memory. It restores at
 * most this many times `snapshotLogBytes`, or the size of the snapshot.
 */
const REBUILT_PER_LOG_BYTE = 4;

export interface SnapshotPolicy {
  readonly snapshotCount: number;
  readonly snapshotLogBytes: number;
}

interface Running {
  readonly head: SnapshotHead & SnapshotMeta;
  readonly reader: SnapshotViewer;
  readonly writer: SnapshotWriter;
}

export class Snapshotter {
  readonly #disk: Disk;
  readonly #timer: Timer;
  readonly #log: Log;
  readonly #directory: string;
  readonly #policy: SnapshotPolicy;
  #kept: SnapshotMarker[];
  #entries = 0;
  #bytes = 0;
  #rebuiltBytes = 0;
  #lastBytes = 0;
  #running: Running | null = null;
  /** A sync of the unfinished or the finished file is under way. */
  #syncing = false;
  /** Overtaken by a received snapshot, or stopped, during that sync. */
  #discarded = false;
  /** A finished snapshot that the log does not reference yet. */
  #adopting: SnapshotMeta | null = null;
  /** The disk was full; nothing is started before this moment of the timer. */
  #restsUntil = 0;
  /** When the running snapshot last saw an applied entry, and when its unflushed part began. */
  #entryMillis = -Infinity;
  #partMillis = 0;
  #endRest: () => void = () => {};

  /** @param parts.kept snapshots whose markers the log holds, newest first */
  constructor(parts: {
    readonly deps: { readonly disk: Disk; readonly timer: Timer; readonly log: Log };
    readonly directory: string;
    readonly policy: SnapshotPolicy;
    readonly kept: readonly SnapshotMarker[];
  }) {
    this.#disk = parts.deps.disk;
    this.#timer = parts.deps.timer;
    this.#log = parts.deps.log;
    this.#directory = parts.directory;
    this.#policy = parts.policy;
    this.#kept = [...parts.kept];
    if (this.newest === undefined) return;
    const path = `${parts.directory}/${snapshotName(this.newest)}`;
    const file = this.#disk.open(path, { create: false });
    this.#lastBytes = file.size();
    file.close();
  }

  /** The newest durable snapshot. */
  get newest(): SnapshotMarker | undefined {
    return this.#kept[0];
  }

  /** True if a slice is ready to be written. */
  get isRunning(): boolean {
    return this.#running !== null && !this.#syncing;
  }

  /** Index of a snapshot that was started and can't be sent to a member yet. */
  get pendingIndex(): number | null {
    return (this.#running?.head ?? this.#adopting)?.index ?? null;
  }

  /** Counts the entries applied since the last snapshot, and the values of their deltas. */
  count(entries: number, bytes: number, rebuiltBytes = 0): void {
    this.#rebuiltBytes += rebuiltBytes;
    if (this.#running !== null) this.#entryMillis = this.#timer.now();
    this.#entries += entries;
    this.#bytes += bytes;
  }

  /**
   * True if a snapshot should start. A snapshot waits until the log, or the values of its deltas,
   * are larger than it, so snapshots write no more bytes than clients do.
   * @param isWanted a follower needs one, so it is written regardless of cost
   * @param largeBytes the size of the large values in all retained versions
   */
  isDue(isWanted: boolean, largeBytes = 0): boolean {
    if (this.pendingIndex !== null || this.#timer.now() < this.#restsUntil) return false;
    const { snapshotCount, snapshotLogBytes } = this.#policy;
    const rebuiltLimit = Math.max(this.#lastBytes, REBUILT_PER_LOG_BYTE * snapshotLogBytes);
    if (isWanted || this.#rebuiltBytes >= rebuiltLimit) return true;
    if (this.#bytes < this.#lastBytes) return false;
    // A start reads large values as fast from the log as from a snapshot. Copying them is only
    // worthwhile after a compaction, when the snapshot is much smaller than the files it replaces.
    const isMostlyCopy = 2 * largeBytes > this.#lastBytes + this.#bytes;
    if (isMostlyCopy) return this.#bytes >= 2 * snapshotLogBytes;
    return this.#entries >= snapshotCount || this.#bytes >= snapshotLogBytes;
  }

  /** Starts writing; `reader` shows the state machine as of `head.index`. */
  start(head: SnapshotHead & SnapshotMeta, reader: SnapshotViewer): void {
    try {
      const writer = new SnapshotWriter(this.#disk, this.#directory, head);
      this.#running = { head, reader, writer };
      this.#partMillis = this.#timer.now();
      this.#entries = 0;
      this.#bytes = 0;
      this.#rebuiltBytes = 0;
    } catch (error) {
      reader.close();
      this.#giveUp(error);
    }
  }

  /**
   * Writes one slice.
   * @param isBusy whether other work waits for the thread
   * @param isAwaited whether a follower waits for the snapshot
   * @returns null if the next slice can follow; a `Promise` if a sync is needed first, which
   *   resolves to null or to the marker of the finished snapshot
   * Errors: rejects when a write or sync fails, except on a full disk: then it is tried again
   * later.
   */
  step(isBusy: boolean, isAwaited = false): Promise<SnapshotMarker | null> | null {
    const running = this.#running;
    if (running === null || this.#syncing) return null;
    const behindBytes = CATCH_UP.factor * this.#bytes - running.writer.bytes;
    const isGentle = !isAwaited && behindBytes < 0 &&
      this.#timer.now() - this.#entryMillis < WRITING_MILLIS;
    try {
      const chunk = running.reader.view(Math.max(
        isBusy || isGentle ? BUSY_SLICE_BYTES : SLICE_BYTES,
        Math.min(CATCH_UP.sliceBytes, behindBytes),
      ));
      if (chunk === undefined) return this.#finish(running);
      running.writer.write(chunk);
      const flushBytes = isGentle ? GENTLE.flushBytes : FLUSH_BYTES;
      return running.writer.unflushed < flushBytes ? null : this.#flush(running, isGentle);
    } catch (error) {
      running.reader.close();
      running.writer.discard();
      this.#running = null;
      this.#giveUp(error);
      return Promise.resolve(null);
    }
  }

  /** Abandons a snapshot in progress. */
  abort(): void {
    this.#discarded = this.#syncing;
    this.#endRest();
    if (this.#running === null || this.#syncing) return;
    this.#running.reader.close();
    this.#running.writer.abandon();
    this.#running = null;
  }

  async #flush(running: Running, rests: boolean): Promise<null> {
    this.#syncing = true;
    try {
      await running.writer.flush();
      if (rests && !this.#discarded) await this.#rest();
      this.#partMillis = this.#timer.now();
    } catch (error) {
      running.reader.close();
      running.writer.discard();
      this.#running = null;
      this.#giveUp(error);
    } finally {
      this.#syncing = false;
    }
    const isOvertaken = this.#discarded;
    this.#discarded = false;
    if (isOvertaken) this.abort();
    return null;
  }

  #rest(): Promise<void> {
    const millis = GENTLE.restFactor * (this.#timer.now() - this.#partMillis);
    if (millis < 1) return Promise.resolve();
    const { promise, resolve } = Promise.withResolvers<void>();
    const cancel = this.#timer.after(Math.min(millis, GENTLE.maxRestMillis), resolve);
    this.#endRest = () => {
      cancel();
      resolve();
    };
    return promise;
  }

  /**
   * The log's record of `marker` is durable, so older files and segments can be removed.
   * @returns after the directory is durable: the snapshot if it is this member's own, null for a
   * received one
   */
  async adopted(marker: SnapshotMarker, wal: Wal): Promise<SnapshotMeta | null> {
    this.#kept = [marker, ...this.#kept.filter((kept) => kept.index < marker.index)]
      .slice(0, KEPT_SNAPSHOTS);
    const unfinished = this.#running?.head ?? null;
    await removeOtherSnapshots(this.#disk, this.#directory, this.#kept, unfinished);
    await wal.release(this.#kept[this.#kept.length - 1].index);
    const own = this.#adopting;
    this.#adopting = null;
    return own?.index === marker.index && own.term === marker.term ? own : null;
  }

  async #finish(running: Running): Promise<SnapshotMarker | null> {
    this.#syncing = true;
    running.reader.close();
    try {
      await running.writer.finish();
    } catch (error) {
      this.#giveUp(error);
      return null;
    } finally {
      this.#syncing = false;
      this.#running = null;
    }
    if (this.#discarded) {
      this.#discarded = false;
      return null;
    }
    const { index, term, conf } = running.head;
    this.#adopting = { index, term, conf };
    this.#lastBytes = running.writer.bytes;
    this.#log("info", "snapshot written", { index, term, bytes: running.writer.bytes });
    return { index, term };
  }

  #giveUp(error: unknown): void {
    if (!isDiskFull(error)) throw error;
    this.#restsUntil = this.#timer.now() + FULL_DISK_REST_MILLIS;
    this.#log("warn", "no disk space for a snapshot, trying again later", {});
  }
}
