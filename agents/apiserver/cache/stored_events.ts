/**
 * Events, which have no cache, as in kube-apiserver: a cluster has several for each pod, and clients
 * read few of them. This process only counts them. Gets, lists and watches read the store.
 */
import type { Store, StoreEvent } from "../../../store/mod.ts";
import { type SliceClock, TimeSlice } from "../time_slice.ts";
import { type FeedStart, StoreFeed } from "./store_feed.ts";
import { historyEnded, Watcher, type WatcherOptions } from "./watcher.ts";

export interface StoredEventsOptions {
  readonly store: Store;
  readonly clock: SliceClock;
  readonly onDelivered: WatcherOptions["onDelivered"];
}

export class StoredEvents {
  /** The number of Events at the revision of the watch cache. */
  size = 0;
  readonly #options: StoredEventsOptions;
  readonly #feeds = new Set<StoreFeed>();

  constructor(options: StoredEventsOptions) {
    this.#options = options;
  }

  get watcherCount(): number {
    return this.#feeds.size;
  }

  /** Updates `size` with a change in the store. */
  count({ type, kv }: StoreEvent): void {
    if (type === "delete") this.size--;
    else if (kv.version === 1) this.size++;
  }

  watch(start: FeedStart, options: Pick<WatcherOptions, "selection" | "wantsBookmarks">): Watcher {
    const { clock, onDelivered, store } = this.#options;
    const watcher = new Watcher({
      ...options,
      // The feed waits for the reader, so the queue needs no limit of its own.
      capacity: Infinity,
      onDelivered,
      onClose: () => {
        this.#feeds.delete(feed);
        feed.stop();
      },
    });
    const feed = new StoreFeed(watcher, store, start, new TimeSlice(clock));
    this.#feeds.add(feed);
    watcher.begin();
    void feed.run();
    return watcher;
  }

  requestBookmarks(): void {
    for (const feed of this.#feeds) feed.requestBookmark();
  }

  /** Ends the watches of slow clients, because memory is short. */
  shed(): void {
    for (const { watcher } of this.#feeds) watcher.shed();
  }

  /** Ends all watches with 410, because the store was restored, or compacted past this server. */
  endHistory(): void {
    for (const { watcher } of this.#feeds) watcher.fail(historyEnded());
  }

  closeWatchers(): void {
    for (const { watcher } of this.#feeds) watcher.close();
  }
}
