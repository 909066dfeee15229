/**
 * Feeds one watch directly from the store: first the state, if the client wants it, then the changes.
 * It reads only as fast as the client does. While the client is behind, the store's watch is closed,
 * and the store's history takes the place of a queue.
 */
import type { Store, StoreEvent, WatchHandle, WatchNotice } from "../../../store/mod.ts";
import type { WatchEvent } from "../../api/meta.ts";
import { ApiError, internalError } from "../../api/status.ts";
import { encodeKey, encodePrefixEnd } from "../registry.ts";
import type { TimeSlice } from "../time_slice.ts";
import { bytesFilterOf, PAGE_KEYS, readable, scanStore } from "./scan_store.ts";
import { type Change, ObjectEvent } from "./stored_object.ts";
import { historyEnded, type Watcher } from "./watcher.ts";

/** The store's watch is closed when its notices with this many stored bytes wait for the client. */
const PAUSE_BYTES = 1024 * 1024;

export interface FeedStart {
  /** The watch receives the changes after this revision. */
  readonly revision: number;
  /** True if it first receives the objects at that revision. */
  readonly sendsState: boolean;
  /** The event that follows those objects. */
  readonly initialEnd?: WatchEvent | undefined;
  readonly bookmarkAt: (revision: number) => WatchEvent;
}

export class StoreFeed {
  readonly #store: Store;
  readonly #slice: TimeSlice;
  readonly #start: FeedStart;
  /** The store has delivered all changes up to this revision. */
  #revision: number;
  /** Null while the store's watch is closed. */
  #handle: WatchHandle | null = null;
  #notices: WatchNotice[] = [];
  #noticeBytes = 0;
  #wake: () => void = () => {};

  constructor(readonly watcher: Watcher, store: Store, start: FeedStart, slice: TimeSlice) {
    this.#store = store;
    this.#start = start;
    this.#slice = slice;
    this.#revision = start.revision;
  }

  /** Resolves when the watch has ended. A failure ends it with an error event. */
  async run(): Promise<void> {
    try {
      if (this.#start.sendsState) await this.#sendState();
      await this.#sendChanges();
    } catch (error) {
      this.watcher.fail(error instanceof ApiError ? error : internalError(String(error)));
    }
  }

  /** Call it when the watch has ended. */
  stop(): void {
    this.#closeStoreWatch();
    this.#wake();
  }

  /** The bookmark follows when the store has confirmed its progress. */
  requestBookmark(): void {
    if (this.watcher.wantsBookmarks) this.#handle?.requestProgress();
  }

  async #sendState(): Promise<void> {
    const { watcher } = this;
    const { initialEnd, revision } = this.#start;
    const scan = {
      selection: watcher.selection,
      revision,
      pageKeys: PAGE_KEYS,
      slice: this.#slice,
    };
    for await (const page of scanStore(this.#store, scan)) {
      if (page.kind === "compacted") throw historyEnded();
      if (page.kind !== "page") throw internalError(`failed to list the store: ${page.kind}`);
      for (const stored of page.items) watcher.push(new ObjectEvent("ADDED", stored));
      await watcher.whenDrained();
      if (watcher.isClosed) return;
    }
    if (initialEnd !== undefined) watcher.push(initialEnd);
  }

  async #sendChanges(): Promise<void> {
    const { watcher } = this;
    while (!watcher.isClosed) {
      if (this.#notices.length === 0) await this.#awaitNotices();
      const notices = this.#notices.splice(0);
      this.#noticeBytes = 0;
      for (const notice of notices) await this.#send(notice);
      await watcher.whenDrained();
    }
  }

  #awaitNotices(): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#wake = resolve;
    if (this.#handle === null) this.#openStoreWatch();
    return promise;
  }

  #openStoreWatch(): void {
    const { keyPrefix } = this.watcher.selection;
    const range = { key: encodeKey(keyPrefix), rangeEnd: encodePrefixEnd(keyPrefix) };
    const request = { ...range, startRevision: this.#revision + 1, prevKv: true };
    let isCurrent = true;
    const handle = this.#store.watch(request, (notice) => {
      if (isCurrent) this.#receive(notice);
    });
    this.#handle = {
      requestProgress: () => handle.requestProgress(),
      cancel() {
        isCurrent = false;
        handle.cancel();
      },
    };
  }

  #closeStoreWatch(): void {
    this.#handle?.cancel();
    this.#handle = null;
  }

  #receive(notice: WatchNotice): void {
    this.#notices.push(notice);
    this.#wake();
    if (notice.kind !== "events" && notice.kind !== "progress") return;
    this.#revision = Math.max(this.#revision, notice.revision);
    if (notice.kind === "progress") return;
    for (const { kv, prevKv } of notice.events) {
      this.#noticeBytes += kv.value.length + (prevKv?.value.length ?? 0);
    }
    if (this.#noticeBytes >= PAUSE_BYTES) this.#closeStoreWatch();
  }

  async #send(notice: WatchNotice): Promise<void> {
    const { watcher } = this;
    switch (notice.kind) {
      case "events":
        return await this.#sendEvents(notice.events);
      case "progress":
        // A member that lags can report a revision before the start of the watch.
        if (!watcher.wantsBookmarks || notice.revision < this.#start.revision) return;
        return watcher.push(this.#start.bookmarkAt(notice.revision));
      case "compacted":
        throw historyEnded();
      case "cancelled":
        // The client resumes from its last event.
        return watcher.close();
    }
  }

  /**
   * The changes reach the watch together: a client that resumes after some changes of a revision
   * would miss the others.
   */
  async #sendEvents(events: readonly StoreEvent[]): Promise<void> {
    const mightMatch = bytesFilterOf(this.watcher.selection);
    const changes: Change[] = [];
    for (const event of events) {
      const { kv, prevKv } = event;
      // The store has compacted the replaced value.
      if (prevKv === undefined && kv.version !== 1) throw historyEnded();
      if (!mightMatch(kv) && (prevKv === undefined || !mightMatch(prevKv))) continue;
      if (this.#slice.isOver) await this.#slice.next();
      changes.push(changeOf(event));
    }
    for (const change of changes) this.watcher.offer(change);
  }
}

/** Errors: throws ApiError 500 if the new or the replaced value is unreadable. */
function changeOf({ type, kv, prevKv }: StoreEvent): Change {
  const revision = kv.modRevision;
  if (prevKv === undefined) {
    return { revision, event: new ObjectEvent("ADDED", readable(kv, revision)), previous: null };
  }
  const previous = readable(prevKv, prevKv.modRevision);
  const event = type === "put"
    ? new ObjectEvent("MODIFIED", readable(kv, revision))
    : new ObjectEvent("DELETED", previous.at(revision));
  return { revision, event, previous };
}
