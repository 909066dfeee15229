/** Reads the selected objects of a resource from the store, page by page, at one revision. */
import type { KeyValue, RangeRequest, Store, StoreFailure } from "../../../store/mod.ts";
import { latin1Of } from "../../machine/latin1.ts";
import { decodeKey, encodeKey, encodePrefixEnd, isEncrypted, unreadable } from "../registry.ts";
import type { TimeSlice } from "../time_slice.ts";
import { StoredObject } from "./stored_object.ts";
import type { Selection } from "./watcher.ts";

/** The most keys that one request to the store returns. */
export const PAGE_KEYS = 1000;
/** A member in this process also ends a page at this size of its values. */
const PAGE_BYTES = 4 * 1024 * 1024;

export interface Scan {
  readonly selection: Selection;
  readonly revision: number;
  /** The first key; absent = the first one of the selection. */
  readonly from?: string;
  /** The number of keys in each request. */
  readonly pageKeys: number;
  readonly slice: TimeSlice;
}

/** The selected objects among the keys of one request, or the failure that ends the scan. */
export type ScannedPage = { readonly kind: "page"; readonly items: StoredObject[] } | StoreFailure;

/** Errors: rejects with ApiError 500 at an unreadable object. */
export async function* scanStore(
  store: Pick<Store, "range">,
  { selection, revision, from = "", pageKeys, slice }: Scan,
): AsyncGenerator<ScannedPage, void> {
  const mightMatch = bytesFilterOf(selection);
  for (const prefix of prefixesOf(selection)) {
    if (from > prefix && !from.startsWith(prefix)) continue;
    const range = { revision, limit: pageKeys, pageBytes: PAGE_BYTES, omitsCount: true };
    const rangeEnd = encodePrefixEnd(prefix);
    let key: string | null = from > prefix ? from : prefix;
    while (key !== null) {
      if (slice.isOver) await slice.next();
      const request: RangeRequest = { kind: "range", key: encodeKey(key), rangeEnd, ...range };
      const response = await store.range(request);
      if (response.kind !== "range") return yield response;
      const items: StoredObject[] = [];
      for (const kv of response.kvs.filter(mightMatch)) {
        if (slice.isOver) await slice.next();
        const stored = readable(kv, kv.modRevision);
        if (selection.matches?.(stored.outline) !== false) items.push(stored);
      }
      key = response.more ? `${decodeKey(response.kvs.at(-1)!.key)}\0` : null;
      yield { kind: "page", items };
    }
  }
}

/** Errors: throws ApiError 500 if the value is not an object of its kind. */
export function readable({ key, value }: KeyValue, revision: number): StoredObject {
  const stored = new StoredObject(decodeKey(key), value, revision);
  if (stored.isUnreadable) throw unreadable(stored);
  return stored;
}

/** @returns a test that is false for most values that are not selected, and decodes none of them */
export function bytesFilterOf({ requiredText }: Selection): (kv: KeyValue) => boolean {
  if (requiredText === undefined) return () => true;
  // A value that could not be decrypted might be selected, so it has to be reported.
  return ({ value }) => latin1Of(value).includes(requiredText) || isEncrypted(value);
}

function prefixesOf({ keyPrefix, namespaces }: Selection): string[] {
  return namespaces?.map((namespace) => `${keyPrefix}${namespace}/`) ?? [keyPrefix];
}
