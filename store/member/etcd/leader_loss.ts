/** Detects that a member has been without a leader for so long that clients must be notified. */
import type { Timer } from "../../interfaces.ts";
import type { Member } from "../member.ts";

/** Reconnecting costs clients more than a rejected call, so one missed election is tolerated. */
const ELECTION_TIMEOUTS = 3;

/** Calls `onLost` once each time that no leader was known for three election timeouts. */
export function watchForLeaderLoss(member: Member, timer: Timer, onLost: () => void): void {
  const limitMillis = ELECTION_TIMEOUTS * member.config.electionTimeoutMillis;
  let lastKnown = timer.now();
  let isReported = false;
  member.onTick(() => {
    const now = timer.now();
    if (member.raft.leader !== 0n) {
      lastKnown = now;
      isReported = false;
    } else if (!isReported && now - lastKnown >= limitMillis) {
      isReported = true;
      onLost();
    }
  });
}
