/**
 * Reads the keys of the registry at one revision: as a stream if the store can, else in pages. Events
 * are only counted.
 */
import type { KeyValue, RangeRequest, Store, StoreFailure } from "../../../store/mod.ts";
import { encodeKey, encodePrefixEnd, EVENTS_PREFIX, REGISTRY_ROOT } from "../registry.ts";

export interface RegistryState {
  readonly revision: number;
  readonly kvs: readonly KeyValue[];
  readonly eventCount: number;
  readonly isStreamed: boolean;
}

type ReadingStore = Pick<Store, "range" | "rangeStream">;
type Range = Required<Pick<RangeRequest, "kind" | "key" | "rangeEnd" | "revision">>;

/**
 * etcd counts all remaining keys for each page, so pages grow with the number of keys, up to the size
 * of upstream's.
 */
const MIN_PAGE = 1000;
const MAX_PAGE = 10_000;
const PAGES = 16;
/** A store on its own thread has a second copy of a page while it sends it. */
const PAGE_BYTES = 16 * 1024 * 1024;

/**
 * Starts again if the store is compacted past the revision: at the oldest one that is left, or at
 * the current one if that is unknown or was compacted while the keys were read.
 * @param at revision to read; 0 = now
 * Errors: rejects if the store can't be read.
 */
export async function readRegistry(store: ReadingStore, at = 0): Promise<RegistryState> {
  const events = { key: encodeKey(EVENTS_PREFIX), rangeEnd: encodePrefixEnd(EVENTS_PREFIX) };
  for (let wanted = at;;) {
    const counted = await store.range({
      kind: "range",
      ...events,
      revision: wanted,
      countOnly: true,
    });
    if (counted.kind === "compacted" && wanted > 0) {
      wanted = counted.compactRevision > wanted ? counted.compactRevision : 0;
      continue;
    }
    if (counted.kind !== "range") throw listFailure(counted);
    const revision = wanted || counted.revision;
    const kvs: KeyValue[] = [];
    const before = { key: encodeKey(REGISTRY_ROOT), rangeEnd: events.key };
    const after = { key: events.rangeEnd, rangeEnd: encodePrefixEnd(REGISTRY_ROOT) };
    let outcome = await readRange(store, { kind: "range", ...before, revision }, kvs);
    if (outcome !== "compacted") {
      outcome = await readRange(store, { kind: "range", ...after, revision }, kvs);
    }
    if (outcome !== "compacted") {
      return { revision, kvs, eventCount: counted.count, isStreamed: outcome === "streamed" };
    }
    wanted = 0;
  }
}

/** Appends the keys of a range to `kvs`. */
async function readRange(
  store: ReadingStore,
  range: Range,
  kvs: KeyValue[],
): Promise<"streamed" | "paged" | "compacted"> {
  // If the stream fails, the first page shows why.
  const whole = await store.rangeStream?.(range);
  if (whole) {
    for (const kv of whole.kvs) kvs.push(kv);
    return "streamed";
  }
  let page = { key: range.key, limit: MIN_PAGE, omitsCount: false };
  for (;;) {
    const response = await store.range({ ...range, ...page, pageBytes: PAGE_BYTES });
    if (response.kind === "compacted") return "compacted";
    if (response.kind !== "range") throw listFailure(response);
    for (const kv of response.kvs) kvs.push(kv);
    if (!response.more) return "paged";
    const limit = page.omitsCount ? page.limit : pageSizeFor(response.count);
    page = { key: Uint8Array.of(...response.kvs.at(-1)!.key, 0), limit, omitsCount: true };
  }
}

function pageSizeFor(keyCount: number): number {
  return Math.min(MAX_PAGE, Math.max(MIN_PAGE, Math.ceil(keyCount / PAGES)));
}

function listFailure({ kind }: StoreFailure): Error {
  return new Error(`failed to list the store: ${kind}`);
}
