/**
 * The revision up to which a remote store is compacted. etcd reports it to watches only: the status
 * of a compacted read has no fields.
 */
import type { Timer } from "../interfaces.ts";
import type { StoreFailure, WatchNotice } from "../mvcc/types.ts";
import type { Store } from "../store.ts";

/** A revision that is compacted whenever a read can fail for compaction. */
const FIRST_REVISION = 1;
const TIMEOUT_MILLIS = 2_000;

type Compacted = Extract<StoreFailure, { readonly kind: "compacted" }>;

/**
 * @param key a key that the client has permission to read
 * @returns both revisions, or 0 for both if no member reports them in time
 */
export async function readCompaction(
  store: Pick<Store, "watch">,
  key: Uint8Array,
  timer: Timer,
): Promise<Compacted> {
  const first = Promise.withResolvers<WatchNotice | null>();
  const stopTimer = timer.after(TIMEOUT_MILLIS, () => first.resolve(null));
  const watch = store.watch({ key, startRevision: FIRST_REVISION }, first.resolve);
  const notice = await first.promise;
  stopTimer();
  watch.cancel();
  return notice?.kind === "compacted"
    ? notice
    : { kind: "compacted", compactRevision: 0, revision: 0 };
}
