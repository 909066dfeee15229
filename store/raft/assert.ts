/**
 * Assertions of this directory's invariants. Input from users, peers and disks is not asserted but
 * checked, and rejected or dropped.
 */

/**
 * Crashes the process's Raft core when one of its own invariants is broken.
 * @param condition the invariant
 * @param invariant the sentence to print when it does not
 * Errors: throws when `condition` is false.
 */
export function assert(condition: boolean, invariant: string): asserts condition {
  if (!condition) throw new Error(`raft invariant broken: ${invariant}`);
}
