/** The work that a member does in slices, after its requests: compaction, snapshots and catch-up. */
import type { Wal } from "../disk/wal.ts";
import type { StateMachine } from "../mvcc/state_machine.ts";
import type { RaftStatus } from "../raft/types.ts";
import type { Applier } from "./applier.ts";
import type { LogWriter } from "./log_writer.ts";
import type { SnapshotSupply } from "./snapshot_supply.ts";
import type { Snapshotter } from "./snapshotter.ts";
import { ReadTask, type ValueReads } from "./value_reads.ts";

/**
 * Records that lagging watchers read in one turn. They must outpace writes; otherwise fewer are
 * better, because a watcher in this process decodes them within the turn.
 */
const CATCH_UP_RECORDS = { busy: 8_000, idle: 1_000 } as const;
/** Keys per slice of compaction. Pending writes wait for a slice, so it is then shorter. */
const COMPACT_KEYS = { idle: 2_000, busy: 500 } as const;

export interface BackgroundParts {
  readonly machine: StateMachine;
  readonly values: ValueReads;
  readonly raft: RaftStatus;
  readonly wal: Wal;
  readonly writer: LogWriter;
  readonly applier: Applier;
  readonly snapshotter: Snapshotter;
  readonly supply: SnapshotSupply;
  /** The commit index at the start. */
  readonly replayedIndex: number;
  /** Requests another `step`. */
  readonly wake: () => void;
  readonly fail: (error: unknown) => void;
}

export class Background {
  readonly #parts: BackgroundParts;
  readonly #snapshotTask = new ReadTask();
  readonly #catchUpTask = new ReadTask();
  #isCompacting = true;
  /** Set while a caller waits for the end of the compaction. */
  #compacted: PromiseWithResolvers<void> | null = null;
  /** The storage version of the last snapshot that began. */
  #snapshotVersion = 1;

  constructor(parts: BackgroundParts) {
    this.#parts = parts;
  }

  /** The next step checks whether history can be reclaimed. */
  resumeCompaction(): void {
    this.#isCompacting = true;
  }

  /** Resolves in the step that finds the compaction finished, or at `stop`. */
  whenCompacted(): Promise<void> {
    this.#compacted ??= Promise.withResolvers();
    return this.#compacted.promise;
  }

  /** No further step follows. */
  stop(): void {
    this.#compacted?.resolve();
  }

  /** One slice of each kind of work. @returns whether more waits */
  step(isWriting: boolean): boolean {
    const { machine, snapshotter } = this.#parts;
    const load = isWriting ? "busy" : "idle";
    this.#stepCompaction(COMPACT_KEYS[load]);
    this.#startSnapshotIfDue();
    const snapshotting = snapshotter.isRunning &&
      this.#runSlice(this.#snapshotTask, () => this.#stepSnapshot(isWriting));
    const lagging = machine.watches.laggingCount > 0 &&
      this.#runSlice(this.#catchUpTask, () => machine.watches.catchUpStep(CATCH_UP_RECORDS[load]));
    return snapshotting || lagging || this.#isCompacting;
  }

  #stepCompaction(budgetKeys: number): void {
    const { machine } = this.#parts;
    // A reader that pins history pauses the compaction, and does not report its end.
    if (!this.#isCompacting && this.#compacted === null) return;
    this.#isCompacting = machine.compactStep(budgetKeys);
    if (!machine.state.kv.compaction.isFinished) return;
    this.#compacted?.resolve();
    this.#compacted = null;
  }

  #startSnapshotIfDue(): void {
    const { applier, fail, machine, raft, snapshotter, supply, wake, wal } = this.#parts;
    const { index, membership, term } = applier;
    // A snapshot would slow the replay of the log at a start, and hold back its compactions.
    if (index < this.#parts.replayedIndex || applier.isInstalling) return;
    const isWanted = supply.isWanted(index) || this.#replacesFiles();
    // A snapshot pauses a compaction, and would copy the values that it is about to free.
    if (this.#isCompacting && !isWanted) return;
    const sizes = machine.storedSizes();
    if (!this.#isCompacting) snapshotter.checkSpace(sizes, wal)?.then(wake, fail);
    if (!snapshotter.isDue(isWanted, sizes)) return;
    const { conf } = raft;
    const version = this.#snapshotVersion = machine.storageVersion;
    const head = { index, term, conf, version, membership: membership.encode(conf) };
    snapshotter.start(head, machine.openSnapshot());
  }

  /** True if a snapshot now is one of the two that replace retired files. */
  #replacesFiles(): boolean {
    const { applier, snapshotter, wal } = this.#parts;
    return applier.index > Math.max(wal.lastRetiredIndex(), snapshotter.newest?.index ?? 0);
  }

  /** @returns whether `slice` has more to do, and does not wait for values */
  #runSlice(task: ReadTask, slice: () => boolean): boolean {
    if (task.loading !== null) return false;
    const hasMore = this.#parts.values.run(task, slice);
    const { loading } = task as ReadTask;
    void loading?.then(this.#parts.wake);
    return hasMore && loading === null;
  }

  /** @returns whether the next slice can follow */
  #stepSnapshot(isWriting: boolean): boolean {
    const { fail, snapshotter, supply, wake, writer } = this.#parts;
    snapshotter.step(isWriting, supply.isAwaited)?.then((marker) => {
      if (marker !== null) writer.mark(marker, this.#snapshotVersion);
      this.resumeCompaction();
      wake();
    }, fail);
    return snapshotter.isRunning;
  }
}
