/**
 * Detects logs that Raft can't produce: one of two members lost durable entries, as when its disk
 * was replaced or restored from an old copy.
 */
export class LogContradiction extends Error {
  /** Which log lacks entries: the leader's, along with a majority's, or this member's. */
  readonly lostBy: "leader" | "member";

  constructor(lostBy: "leader" | "member", message: string) {
    super(message);
    this.lostBy = lostBy;
  }
}
