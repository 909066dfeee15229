/**
 * Writes and syncs each Ready. One write is in flight at a time. On a full disk it waits for space;
 * a failed sync is fatal.
 */
import type { Wal } from "../disk/wal.ts";
import type { SnapshotMarker } from "../disk/wal_record.ts";
import { versionOfEntries } from "../entry_version.ts";
import type { Entry, HardState } from "../raft/types.ts";

export class LogWriter {
  /** True while the current write has found no space, also during its retries. */
  waitsForSpace = false;
  onNoSpace: () => void = () => {};
  readonly #wal: Wal;
  readonly #versionOf: () => number;
  #busy = false;
  #writes = 0;
  #stopped = false;
  #hardState: HardState | null = null;
  #marker: SnapshotMarker | null = null;
  #markerVersion = 1;
  #spaceWaiter: (() => void) | null = null;
  /** Resolves once the current write has ended; doesn't reject. */
  #ended: Promise<void> = Promise.resolve();

  /** @param versionOf returns the storage version of the state machine */
  constructor(wal: Wal, versionOf: () => number) {
    this.#wal = wal;
    this.#versionOf = versionOf;
  }

  /** True if a write is under way. */
  get busy(): boolean {
    return this.#busy;
  }

  /** Number of the write that is under way; 0 if there is none. */
  get currentWrite(): number {
    return this.#busy ? this.#writes : 0;
  }

  /** True if a finished snapshot's marker waits for the next write. */
  get hasMarker(): boolean {
    return this.#marker !== null;
  }

  /** Keeps a hard state for the next write; a commit index alone is not worth a sync. */
  hold(hardState: HardState): void {
    this.#hardState = hardState;
  }

  /** The snapshot of `marker` is durable and the log has to name it. */
  mark(marker: SnapshotMarker, storageVersion: number): void {
    this.#marker = marker;
    this.#markerVersion = storageVersion;
  }

  /**
   * Writes and syncs the held records, `entries`, and the marker of a received snapshot. Waits for
   * a write under way: Raft knows of its own, but not of one that carries nothing but a marker.
   * @param prepare runs before the log is written: installs the received snapshot
   * @returns the marker that became durable, null when there was none; "stopped" when the writer
   * was stopped while it waited for space
   * Errors: rejects when the disk fails.
   */
  async write(
    entries: readonly Entry[],
    received: SnapshotMarker | null,
    prepare: (() => Promise<void>) | null,
  ): Promise<SnapshotMarker | null | "stopped"> {
    while (this.#busy) await this.#ended;
    if (this.#stopped) return "stopped";
    this.#busy = true;
    this.#writes++;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#ended = promise;
    const marker = received ?? this.#marker;
    const hardState = this.#hardState;
    this.#hardState = null;
    const ownVersion = marker !== null && received === null ? this.#markerVersion : 1;
    // A received snapshot is newer than any of this member's own.
    this.#marker = null;
    try {
      if (prepare !== null) await prepare();
      // After `prepare`, the state machine has the version of the received snapshot.
      const version = Math.max(this.#versionOf(), ownVersion, versionOfEntries(entries));
      let outcome = await this.#wal.append({ hardState, entries, marker, version });
      while (outcome === "noSpace") {
        if (this.#stopped) return "stopped";
        this.waitsForSpace = true;
        this.onNoSpace();
        await new Promise<void>((resolve) => this.#spaceWaiter = resolve);
        outcome = await this.#wal.retry();
      }
      return this.#stopped ? "stopped" : marker;
    } catch (error) {
      // Waiting writers must not write after a failed sync.
      this.#stopped = true;
      throw error;
    } finally {
      this.#busy = this.waitsForSpace = false;
      resolve();
    }
  }

  /** Retries a write that found the disk full, and reserves space if there was none. */
  probeSpace(): void {
    if (this.#spaceWaiter !== null) this.#resumeWaiting();
    else if (this.#wal.spaceLow && !this.#busy) this.#wal.probeSpace();
  }

  /** Stops further writes; one that waits for space is abandoned. */
  stop(): void {
    this.#stopped = true;
    this.#resumeWaiting();
  }

  #resumeWaiting(): void {
    const resume = this.#spaceWaiter;
    this.#spaceWaiter = null;
    resume?.();
  }
}
