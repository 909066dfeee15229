/**
 * Keeps a leader able to supply a snapshot to a member that needs one. It replaces a file that it
 * can't send, and transfers its leadership if its disk has no space for a new one.
 */
import { findSnapshotDamage, snapshotName } from "../disk/snapshot_file.ts";
import type { SnapshotMarker } from "../disk/wal_record.ts";
import type { Disk, Log, Timer } from "../interfaces.ts";
import { reasonOf } from "../platform_error.ts";
import type { RaftCore } from "../raft/types.ts";
import { formatId } from "./identity.ts";
import type { Snapshotter } from "./snapshotter.ts";

/** Between transfers of the leadership. It doubles, because all disks can be full. */
const HAND_OVER_MILLIS = { first: 5_000, max: 10 * 60_000 } as const;

export interface SupplyParts {
  readonly disk: Disk;
  readonly timer: Timer;
  readonly log: Log;
  readonly directory: string;
  readonly raft: RaftCore;
  readonly snapshotter: Snapshotter;
  readonly isResponsive: (id: bigint) => boolean;
}

export class SnapshotSupply {
  readonly #parts: SupplyParts;
  /** Index of the last snapshot that was found unusable. */
  #damagedIndex = -1;
  #check: Promise<void> | null = null;
  #handOvers = 0;
  #handOverAt = 0;

  constructor(parts: SupplyParts) {
    this.#parts = parts;
  }

  /** True if a member lacks a snapshot that is yet to be written. */
  get isAwaited(): boolean {
    return this.#parts.raft.wantsSnapshot || this.#isNewestDamaged;
  }

  /** True if that snapshot can be written now: its index must differ from the damaged one's. */
  isWanted(applied: number): boolean {
    return this.isAwaited && applied > this.#damagedIndex;
  }

  canSend({ index }: SnapshotMarker): boolean {
    return index !== this.#damagedIndex;
  }

  /** A transfer has failed. Only reading the file shows whether it is the cause. */
  transferFailed(to: bigint): void {
    const { newest } = this.#parts.snapshotter;
    if (newest === undefined || !this.canSend(newest)) return;
    this.#check ??= this.#checkFile(newest, to).finally(() => this.#check = null);
  }

  tick(): void {
    const { raft, snapshotter, timer } = this.#parts;
    if (!snapshotter.lacksSpace && snapshotter.pendingIndex === null) this.#handOvers = 0;
    if (raft.role !== "leader" || !this.isAwaited) return;
    if (raft.lastIndex === this.#damagedIndex) raft.propose(new Uint8Array(0));
    if (snapshotter.lacksSpace && timer.now() >= this.#handOverAt) this.#handOver();
  }

  /** Resolves when no file is open. */
  async close(): Promise<void> {
    await this.#check;
  }

  get #isNewestDamaged(): boolean {
    return this.#parts.snapshotter.newest?.index === this.#damagedIndex;
  }

  async #checkFile(marker: SnapshotMarker, to: bigint): Promise<void> {
    const { directory, disk, log, snapshotter, timer } = this.#parts;
    const file = `${directory}/${snapshotName(marker)}`;
    const problem = await findSnapshotDamage({ disk, timer }, file, marker).catch(reasonOf);
    if (problem === null || snapshotter.newest?.index !== marker.index) return;
    this.#damagedIndex = marker.index;
    log("error", "the snapshot for another member is damaged or unreadable; writing a new one", {
      file,
      problem,
      member: formatId(to),
      advice: "check this disk",
    });
  }

  #handOver(): void {
    const { directory, isResponsive, log, raft, timer } = this.#parts;
    const voters = [...raft.progress()].filter(([id, { learner, match }]) =>
      !learner && match >= raft.firstIndex - 1 && id !== raft.leader && isResponsive(id)
    );
    const [to] = voters[this.#handOvers % voters.length] ?? [];
    const { first, max } = HAND_OVER_MILLIS;
    this.#handOverAt = timer.now() + Math.min(max, first * 2 ** this.#handOvers++);
    const problem = "no disk space for the snapshot that another member needs";
    if (to === undefined) {
      const advice = "free space on this disk, or enlarge it";
      return log("error", `${problem}, and no other member can lead`, { directory, advice });
    }
    log("warn", `${problem}; transferring the leadership`, { directory, to: formatId(to) });
    raft.transferLeader(to);
  }
}
