/**
 * The changes of the main thread's caches, for the caches of workers. A change is encoded once, and
 * a worker receives it before its next message: changes alone seldom wake a worker. Only small
 * resources include their values; a worker requests the others when it reads them.
 *
 *   change := protobuf fields: key 1, size 2, value 3, revision 4; a deletion has no size
 */
import { ProtoReader, ProtoWriter } from "../../../store/base/protobuf.ts";
import type { ResourceCache } from "../cache/resource_cache.ts";
import type { StoredObject } from "../cache/stored_object.ts";
import type { CacheObserver, WatchCache } from "../cache/watch_cache.ts";
import { decodeKey, encodeKey } from "../registry.ts";
import { type SliceClock, TimeSlice } from "../time_slice.ts";

const [KEY, SIZE, VALUE, REVISION] = [1, 2, 3, 4];
const [SMALL_OBJECTS, SMALL_BYTES] = [500, 4 * 1024];
/** All workers receive the changes when there are this many. */
const FLUSH_BYTES = 64 * 1024;

export interface FedChange {
  readonly key: string;
  readonly revision: number;
  /** Null for a deletion. */
  readonly size: number | null;
  /** Null if it was not sent. */
  readonly value: Uint8Array | null;
}

export interface Follower {
  send(changes: Uint8Array): void;
  /** The store was replaced, so the follower's state is useless. */
  reset(): void;
}

export class ChangeFeed implements CacheObserver {
  readonly #watchCache: WatchCache;
  readonly #log = new ProtoWriter();
  /** With the bytes of the log that each has received. */
  readonly #followers = new Map<Follower, number>();

  constructor(watchCache: WatchCache) {
    this.#watchCache = watchCache;
  }

  /** Sends the current state in time slices, with the changes in between. */
  async add(follower: Follower, clock: SliceClock): Promise<void> {
    this.#watchCache.observer = this;
    this.#followers.set(follower, this.#log.length);
    const state = new ProtoWriter();
    const send = () => {
      this.flush(follower);
      follower.send(state.view());
      state.reset();
    };
    const slice = new TimeSlice(clock);
    for (const cache of this.#watchCache.caches) {
      for (const key of cache.keys()) {
        const stored = cache.get(key)!;
        writeChange(state, cache, stored, stored);
        if (state.length < FLUSH_BYTES) continue;
        send();
        if (slice.isOver) await slice.next();
        if (!this.#followers.has(follower)) return;
      }
    }
    send();
  }

  delete(follower: Follower): void {
    this.#followers.delete(follower);
    if (this.#followers.size > 0) return;
    this.#watchCache.observer = null;
    this.#log.reset();
  }

  /** Sends the changes that a follower lacks. */
  flush(follower: Follower): void {
    const { bytes, length } = this.#log;
    const from = this.#followers.get(follower) ?? length;
    if (from === length) return;
    this.#followers.set(follower, length);
    follower.send(bytes.subarray(from, length));
  }

  changed(cache: ResourceCache, change: Version, stored: StoredObject | null): void {
    writeChange(this.#log, cache, change, stored);
    if (this.#log.length < FLUSH_BYTES) return;
    for (const follower of this.#followers.keys()) {
      this.flush(follower);
      this.#followers.set(follower, 0);
    }
    this.#log.reset();
  }

  reset(): void {
    for (const follower of [...this.#followers.keys()]) follower.reset();
  }
}

type Version = Pick<StoredObject, "key" | "revision">;

function writeChange(
  writer: ProtoWriter,
  cache: ResourceCache,
  { key, revision }: Version,
  stored: StoredObject | null,
): void {
  writer.bytesField(KEY, encodeKey(key));
  if (stored !== null) {
    // Zero would be omitted.
    writer.int64Field(SIZE, stored.size + 1);
    if (cache.size <= SMALL_OBJECTS && stored.size <= SMALL_BYTES) {
      writer.bytesFieldAlways(VALUE, stored.value);
    }
  }
  writer.int64Field(REVISION, revision);
}

export function readChanges(bytes: Uint8Array, apply: (change: FedChange) => void): void {
  const reader = new ProtoReader(bytes);
  let key = "";
  let size: number | null = null;
  let value: Uint8Array | null = null;
  while (reader.next()) {
    if (reader.field === KEY) key = decodeKey(reader.bytes());
    else if (reader.field === SIZE) size = reader.int64() - 1;
    else if (reader.field === VALUE) value = reader.bytes().slice();
    else {
      apply({ key, revision: reader.int64(), size, value });
      size = value = null;
    }
  }
}
