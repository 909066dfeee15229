/**
 * Removes compacted values from one member's files. It retires the log's segments, and the member
 * then writes the two snapshots that replace them and the earlier snapshots.
 */
import { listSnapshots } from "../disk/snapshot_file.ts";
import type { Disk } from "../interfaces.ts";
import { encodeAlarm } from "../mvcc/admin_codec.ts";
import { COMMAND } from "../mvcc/command.ts";
import type { MachineState } from "../mvcc/machine_state.ts";
import type { StoreFailure } from "../mvcc/types.ts";
import { removeIncoming } from "../peer/snapshot_transfer.ts";
import type { Bootstrapped } from "./bootstrap.ts";
import type { Member } from "./member.ts";
import type { Pauses } from "./pauses.ts";

const POLL_MILLIS = 100;

export type ReleaseOutcome = { readonly kind: "released" } | StoreFailure;

interface ReleaseParts {
  readonly member: Member;
  readonly started: Bootstrapped;
  readonly disk: Disk;
  readonly pauses: Pauses;
}

/**
 * Resolves when no file has a value that was compacted before the call. It can be repeated after
 * any outcome, but then begins again; so it has no time limit, which a slow disk would never meet.
 * Errors: rejects with Deno's error.
 */
export async function releaseFiles(parts: ReleaseParts): Promise<ReleaseOutcome> {
  const { disk, member, pauses, started: { snapshotDirectory, wal } } = parts;
  const failure = await new Promise<StoreFailure | null>((done) => member.readIndex(done));
  if (failure !== null) return failure;
  const { compactRevision } = member.machine;
  // A leader's snapshot replaces the state, possibly by one whose compaction is unfinished.
  let compacted: MachineState | null = null;
  let index = 0;
  for (;; await pauses.wait(POLL_MILLIS)) {
    if (member.stopped) return { kind: "stopped" };
    const { state } = member.machine;
    if (state !== compacted && state.kv.compaction.finishedRevision >= compactRevision) {
      compacted = state;
      wal.retire(index = member.applied);
    }
    const isReplaced = state === compacted && !wal.reachesBackTo(index) &&
      listSnapshots(disk, snapshotDirectory).every((snapshot) => snapshot.index > index);
    if (isReplaced) {
      await removeIncoming(disk, snapshotDirectory, member.applied);
      return { kind: "released" };
    }
    if (wal.spaceLow) return { kind: "noSpace", directory: member.config.dataDirectory };
    const failure = await advanceLog(member);
    if (failure !== null) return failure;
  }
}

/** Each snapshot needs a new entry. Listing the alarms changes nothing, in every release. */
function advanceLog(member: Member): Promise<StoreFailure | null> {
  const body = encodeAlarm({ action: "get", memberId: 0n, alarm: "none" });
  return new Promise((resolve) =>
    member.submit(
      COMMAND.alarm,
      body,
      undefined,
      (outcome) => resolve(outcome.kind === "alarms" ? null : outcome as StoreFailure),
    )
  );
}
