/**
 * The storage version that a member needs to apply an entry. A release without it would skip the
 * commands that it doesn't know. So the log and the messages between members carry the version in
 * places where every release rejects an unknown one.
 */
import { DELTAS_VERSION } from "./mvcc/storage_version.ts";
import type { Entry } from "./raft/types.ts";

/** In the data of an entry (`member/proposals.ts`); 0 means version 1. */
export const VERSION_BYTE = 15;

export function versionOfData(data: Uint8Array): number {
  return data.length > VERSION_BYTE && data[VERSION_BYTE] === DELTAS_VERSION ? DELTAS_VERSION : 1;
}

export function versionOfEntries(entries: readonly Entry[]): number {
  let version = 1;
  for (const { data, kind } of entries) {
    if (kind === "normal") version = Math.max(version, versionOfData(data));
  }
  return version;
}
