/** Reads all keys of the registry at one revision: as a stream if the store can, else in pages. */
import type { KeyValue, Store } from "../../../store/mod.ts";
import { encodeKey, encodePrefixEnd, REGISTRY_ROOT } from "../registry.ts";

export interface RegistryState {
  readonly revision: number;
  readonly kvs: readonly KeyValue[];
  readonly isStreamed: boolean;
}

/**
 * At an earlier revision the store counts all remaining keys for each page, so pages grow with the
 * number of keys, up to the size of upstream's.
 */
const [MIN_PAGE, MAX_PAGE, PAGES] = [1000, 10_000, 16];
/** A store on its own thread has a second copy of a page while it sends it. */
const PAGE_BYTES = 16 * 1024 * 1024;

/**
 * Starts again if the store is compacted past the revision: at the oldest one that is left, or at
 * the current one if that is unknown or was compacted between two pages.
 * @param at revision to read; 0 = now
 * Errors: rejects if the store can't be read.
 */
export async function readRegistry(
  store: Pick<Store, "range" | "rangeStream">,
  at = 0,
): Promise<RegistryState> {
  const rangeEnd = encodePrefixEnd(REGISTRY_ROOT);
  let kvs: KeyValue[] = [];
  let key = encodeKey(REGISTRY_ROOT);
  let revision = at;
  let limit = MIN_PAGE;
  for (;;) {
    // If the stream fails, the first page shows why.
    if (kvs.length === 0) {
      const whole = await store.rangeStream?.({ kind: "range", key, rangeEnd, revision });
      if (whole) return { revision: revision || whole.revision, kvs: whole.kvs, isStreamed: true };
    }
    const page = { key, rangeEnd, limit, revision, pageBytes: PAGE_BYTES };
    const response = await store.range({ kind: "range", ...page });
    if (response.kind === "compacted" && revision > 0) {
      const isLeft = kvs.length === 0 && response.compactRevision > revision;
      revision = isLeft ? response.compactRevision : 0;
      kvs = [];
      key = encodeKey(REGISTRY_ROOT);
      continue;
    }
    if (response.kind !== "range") throw new Error(`failed to list the store: ${response.kind}`);
    revision ||= response.revision;
    for (const kv of response.kvs) kvs.push(kv);
    if (!response.more) return { revision, kvs, isStreamed: false };
    limit = Math.min(MAX_PAGE, Math.max(limit, Math.ceil(response.count / PAGES)));
    const last = response.kvs[response.kvs.length - 1].key;
    key = new Uint8Array(last.length + 1);
    key.set(last);
  }
}
