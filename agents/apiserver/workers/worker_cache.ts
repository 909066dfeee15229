/**
 * The caches of a worker: the key and revision of every object, as the main thread had them when it
 * sent its last message. A value is requested when it is first read, and decoded when it is needed,
 * so a write of another worker costs neither.
 */
import { tooManyRequests } from "../../api/status.ts";
import type { ResourceCache } from "../cache/resource_cache.ts";
import { type IndirectValue, StoredObject } from "../cache/stored_object.ts";
import { WatchCache, type WatchCacheOptions } from "../cache/watch_cache.ts";
import { prefixOfKey } from "../registry.ts";
import type { FedChange } from "./change_feed.ts";
import type { BlockingCalls } from "./messages.ts";

/** Changes that a resource retains for the indexes of admission, which otherwise start again. */
const RING_CAPACITY = 256;
const WATCHER_CAPACITY = 8192;

export interface MainCache extends Pick<BlockingCalls, "value"> {
  waitFor(revision: number): Promise<boolean>;
  waitFresh(): Promise<boolean>;
}

class RequestedValue implements IndirectValue {
  readonly #main: MainCache;
  readonly #version: FedChange;
  #bytes: Uint8Array | null = null;

  constructor(main: MainCache, version: FedChange) {
    this.#main = main;
    this.#version = version;
  }

  get length(): number {
    return this.#version.size!;
  }

  /** Errors: throws ApiError 429 if the main thread has dropped this version meanwhile. */
  get bytes(): Uint8Array {
    const bytes = this.#bytes ?? this.#main.value([this.#version.key, this.#version.revision]);
    if (bytes.length === this.length) return this.#bytes = bytes;
    throw tooManyRequests("the objects changed faster than this request could read them");
  }
}

export class WorkerCache extends WatchCache {
  readonly #main: MainCache;
  readonly #isApplied: boolean;
  #revision = 0;

  constructor(
    main: MainCache,
    options: Pick<WatchCacheOptions, "clock" | "consistentReads" | "log" | "store">,
  ) {
    const capacities = { ringCapacity: RING_CAPACITY, watcherCapacity: WATCHER_CAPACITY };
    super({ ...options, ...capacities, indexes: {} });
    this.#main = main;
    this.#isApplied = options.consistentReads === "applied";
  }

  override get revision(): number {
    return this.#revision;
  }

  /** The main thread sends a job only when its own caches are fresh, if it knows that. */
  override get isFresh(): boolean {
    return this.#isApplied;
  }

  override waitFresh(): Promise<boolean> {
    return this.#main.waitFresh();
  }

  override waitFor(revision: number): Promise<boolean> {
    return this.#revision >= revision ? Promise.resolve(true) : this.#main.waitFor(revision);
  }

  apply(change: FedChange): void {
    const { key, revision, size, value } = change;
    const cache = this.#cacheOfKey(key);
    this.#revision = Math.max(this.#revision, revision);
    if (size === null) return void cache.delete(key, revision);
    cache.put(new StoredObject(key, value ?? new RequestedValue(this.#main, change), revision));
  }

  /** Ends the first state, whose objects did not arrive in the order of their revisions. */
  begin(): void {
    for (const cache of this.caches) cache.beginHistory(this.#revision);
  }

  /**
   * Lets a write read the version that it replaces without a request.
   * @returns frees it again
   */
  lend(stored: StoredObject): () => void {
    const cache = this.#cacheOfKey(stored.key);
    const own = cache.get(stored.key);
    if (own?.revision !== stored.revision || lent.has(own)) return () => {};
    lent.add(stored);
    cache.exchange(own, stored);
    return () => cache.exchange(stored, own);
  }

  #cacheOfKey(key: string): ResourceCache {
    return this.cache(prefixOfKey(key)!);
  }
}

const lent = new WeakSet<StoredObject>();
