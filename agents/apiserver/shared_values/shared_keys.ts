/**
 * Keys in the store for values that the servers of a cluster share, outside of the prefix that the
 * API server's caches watch.
 */
import type { Store, StoreFailure } from "../../../store/mod.ts";
import { readValue } from "../storage/follow_key.ts";

/** Keys that encrypt Secrets. */
export const ENCRYPTION_KEY = "/balsa/encryption/keys";
/** Path of a custom --encryption-provider-config. */
export const OWN_FILE_KEY = "/balsa/encryption/file";
/** The cluster's CA, after it was replaced. */
export const AUTHORITY_KEY = "/balsa/authority";
/** The passphrases of the cluster's snapshots. */
export const PASSPHRASES_KEY = "/balsa/snapshot-passphrases";
/** While it exists, each server removes the files of its store that contain compacted values. */
export const RELEASE_KEY = "/balsa/release-files";

/** Servers that are out of memory have an entry under `serversOf` this key. */
export const SHORTAGE_KEY = "/balsa/memory";

/**
 * Prefix of entries with the version of a value that each server uses. Their names are
 * `MEMBER/LEASE`: the hexadecimal ID of the store member, and the name of the API server's Lease.
 */
export function serversOf(key: string): { readonly prefix: string; readonly end: string } {
  return { prefix: `${key}/servers/`, end: `${key}/servers0` };
}

const encoder = new TextEncoder();
export const encode = (text: string): Uint8Array => encoder.encode(text);

export interface Stored {
  /** Null = no value. */
  readonly text: string | null;
  /** Revision of the store at the read. */
  readonly revision: number;
}

/** Errors: rejects if the store does not respond. */
export async function readKey(store: Store, key: string): Promise<Stored> {
  const { kv, revision } = await readValue(store, key);
  return { text: kv === undefined ? null : new TextDecoder().decode(kv.value), revision };
}

export function reasonOf(failure: StoreFailure): string {
  return "detail" in failure ? failure.detail : failure.kind;
}
