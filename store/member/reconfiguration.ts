/**
 * The strict reconfiguration check: a membership change must leave a quorum of members that are up.
 * Source: etcd server/etcdserver/server.go (mayAddMember, mayRemoveMember, mayPromoteMember).
 */

/** A voting member as its leader sees it. */
export interface VoterHealth {
  readonly id: bigint;
  /** It has started at least once. */
  readonly isStarted: boolean;
  /** It is responding now. */
  readonly isActive: boolean;
  /** It has been responding continuously for some time. */
  readonly isStable: boolean;
}

export type ReconfigurationRefusal = "notEnoughStarted" | "unhealthy";

/** @returns why no member may be added now, or null */
export function refuseAdd(
  voters: readonly VoterHealth[],
  isLearner: boolean,
): ReconfigurationRefusal | null {
  // A member alone may always get a second one: that is how a restored cluster grows again.
  if (voters.length === 1 && voters[0].isStarted) return null;
  const needed = quorumOf(voters.length + 1);
  if (!isLearner && count(voters, "isStarted") < needed) return "notEnoughStarted";
  return voters.length > 1 && count(voters, "isStable") < needed ? "unhealthy" : null;
}

/** @returns why a voting member can't be removed now, or null */
export function refuseRemove(
  voters: readonly VoterHealth[],
  id: bigint,
): ReconfigurationRefusal | null {
  const others = voters.filter((voter) => voter.id !== id);
  if (count(others, "isStarted") < quorumOf(others.length)) return "notEnoughStarted";
  // The quorum does not lose a member that is already down.
  if (voters.find((voter) => voter.id === id)?.isActive !== true) return null;
  return count(voters, "isStable") - 1 < quorumOf(voters.length - 1) ? "unhealthy" : null;
}

/** @returns why a learner that has caught up can't be promoted yet, or null */
export function refusePromote(voters: readonly VoterHealth[]): ReconfigurationRefusal | null {
  const started = count(voters, "isStarted") + 1;
  return started < quorumOf(voters.length + 1) ? "notEnoughStarted" : null;
}

function count(voters: readonly VoterHealth[], what: "isStarted" | "isStable"): number {
  return voters.filter((voter) => voter[what]).length;
}

function quorumOf(members: number): number {
  return Math.floor(members / 2) + 1;
}
