/**
 * Assertions of the invariants of Raft and its runner. Input from users, peers and disks is not
 * asserted but checked, and rejected or dropped.
 */

/**
 * Ends the member when one of its own invariants is broken.
 * @param condition the invariant
 * @param invariant the sentence to print if it does not hold
 * Errors: throws when `condition` is false.
 */
export function assert(condition: boolean, invariant: string): asserts condition {
  if (!condition) throw new Error(`store invariant broken: ${invariant}`);
}
