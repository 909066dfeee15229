/**
 * PURE. One write to the log, and the rules by which it continues the earlier ones. A start relies
 * on them, so a violation ends the member before it reaches the disk.
 */
import { assert } from "../raft/assert.ts";
import type { Entry, HardState } from "../raft/types.ts";
import type { SnapshotMarker } from "./wal_record.ts";

export interface WalWrite {
  readonly hardState: HardState | null;
  readonly entries: readonly Entry[];
  /** Names a snapshot whose file is already durable; a received one can be followed by entries. */
  readonly marker: SnapshotMarker | null;
  /** The storage version that the entries and that snapshot need; default 1. */
  readonly version?: number;
}

/** @returns the highest index in the log after a write, whose entries replace all later ones */
export function lastIndexAfter({ entries, marker }: WalWrite, lastIndex: number): number {
  return Math.max(entries.at(-1)?.index ?? lastIndex, marker?.index ?? 0);
}

/** Errors: throws if `write` can't follow a log with this hard state and last index. */
export function assertContinues(write: WalWrite, before: HardState, lastIndex: number): void {
  const { entries, hardState, marker } = write;
  if (hardState !== null) {
    const { commit, term, vote } = hardState;
    assert(term >= before.term, "the durable term never falls");
    const keepsVote = before.vote === 0n || vote === before.vote;
    assert(term > before.term || keepsVote, "a durable vote changes only with the term");
    assert(commit <= lastIndexAfter(write, lastIndex), "the commit index is inside the log");
  }
  if (entries.length === 0) return;
  const first = entries[0].index;
  assert(first > before.commit, "a committed entry is never written again");
  assert(first <= Math.max(lastIndex, marker?.index ?? 0) + 1, "a write leaves no gap in the log");
  for (let i = 1; i < entries.length; i++) {
    assert(entries[i].index === first + i, "the entries of a write have no gap");
    assert(entries[i].term >= entries[i - 1].term, "terms never fall along the log");
  }
}
