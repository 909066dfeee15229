/**
 * The storage version: the formats that the members of a store write. It is part of the replicated
 * state. A member reads all versions up to its release's newest, whichever is set.
 */

/** 1: whole values. 2: deltas in entries of the log and in snapshots. */
export type StorageVersion = 1 | 2;

export const DELTAS_VERSION = 2;
export const NEWEST_VERSION: StorageVersion = 2;

export function isStorageVersion(value: unknown): value is StorageVersion {
  return value === 1 || value === 2;
}
