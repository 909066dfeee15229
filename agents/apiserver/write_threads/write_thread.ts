/** One write thread as the main thread sees it: its jobs, and its copies of caches. */
import { decodeJson, encodeJson } from "../../../store/base/threads/channel.ts";
import { connectWorker, type WorkerChannel } from "../../../store/base/threads/worker_channel.ts";
import type { ResourceCache } from "../cache/resource_cache.ts";
import type { StoredObject } from "../cache/stored_object.ts";
import type { WatchCache } from "../cache/watch_cache.ts";
import {
  type CopyChange,
  type Job,
  Message,
  type Outcome,
  type WriteThreadSettings,
} from "./messages.ts";
import type { Result } from "./preparer.ts";

/** A larger resource is not copied; writes that read it stay on the main thread. */
const [COPIED_OBJECTS, COPIED_BYTES] = [20_000, 32 * 1024 * 1024];

const DECLINED: Result = { kind: "declined", lacking: "" };
const decoder = new TextDecoder();

interface Copy {
  readonly cache: ResourceCache;
  /** The copy contains the changes up to this revision of this history. */
  readonly history: number;
  revision: number;
}

export interface WriteThreadParts {
  readonly settings: WriteThreadSettings;
  readonly watchCache: WatchCache;
  /** Called when the thread has ended, with the error if it has failed. */
  readonly onEnded: (error?: string) => void;
}

export class WriteThread {
  readonly #parts: WriteThreadParts;
  readonly #worker: WorkerChannel;
  /** The thread completes jobs in order. */
  readonly #pending: ((result: Result) => void)[] = [];
  readonly #copies: Copy[] = [];
  /** Key prefixes that were copied, or are too large for that. */
  readonly #requested = new Set<string>();
  #value = new Uint8Array(0);
  #isReady = false;

  constructor(parts: WriteThreadParts) {
    this.#parts = parts;
    const worker = new Worker(new URL("./write_worker.ts", import.meta.url), { type: "module" });
    this.#worker = connectWorker(worker, parts.settings, {
      onMessage: (kind, _id, bytes) => this.#receive(kind, bytes),
      onError: (message) => this.end(message),
    });
  }

  get isReady(): boolean {
    return this.#isReady;
  }

  get pendingJobs(): number {
    return this.#pending.length;
  }

  /** The promise doesn't reject. */
  prepare(job: Job, body: Uint8Array, old: StoredObject | null): Promise<Result> {
    if (!this.#isReady) return Promise.resolve(DECLINED);
    if (!this.#copies.every((copy) => this.#update(copy))) {
      this.end();
      return Promise.resolve(DECLINED);
    }
    const { channel } = this.#worker;
    channel.send(Message.bytes, 0, body);
    if (old !== null) channel.send(Message.bytes, 0, old.value);
    channel.send(Message.job, 0, encodeJson(job));
    return new Promise((resolve) => this.#pending.push(resolve));
  }

  /** True if no cache that a write has read has changed after a revision. */
  isCurrent({ read }: Outcome, revision: number): boolean {
    return read.every((at) => {
      const { cache, history } = this.#copies[at];
      return cache.history === history && cache.lastChangeRevision <= revision;
    });
  }

  /** Ends the thread, and declines its jobs. */
  end(error?: string): void {
    this.#isReady = false;
    this.#worker.terminate();
    this.#parts.onEnded(error);
    for (const resolve of this.#pending.splice(0)) resolve(DECLINED);
  }

  #receive(kind: number, bytes: Uint8Array): void {
    switch (kind) {
      case Message.ready:
        this.#isReady = true;
        return;
      case Message.bytes:
        this.#value = bytes.slice();
        return;
      case Message.prepared: {
        const text = decoder.decode(bytes);
        return this.#pending.shift()!({ kind: "prepared", value: this.#value, text });
      }
      case Message.unchanged:
        return this.#pending.shift()!({ kind: "unchanged", outcome: decodeJson(bytes) });
      case Message.declined:
        this.#copy(decodeJson(bytes));
        return this.#pending.shift()!(DECLINED);
    }
  }

  /** Starts a copy of a resource's cache. @param prefix "" = none */
  #copy(prefix: string): void {
    if (prefix === "" || this.#requested.has(prefix)) return;
    this.#requested.add(prefix);
    const cache = this.#parts.watchCache.cache(prefix);
    if (cache.size > COPIED_OBJECTS) return;
    const objects = cache.select({ keyPrefix: prefix }).sort((a, b) => a.revision - b.revision);
    if (objects.reduce((sum, { size }) => sum + size, 0) > COPIED_BYTES) return;
    this.#send(["begin", prefix]);
    for (const { key, revision, value } of objects) {
      this.#send(["put", prefix, key, revision], value);
    }
    this.#copies.push({ cache, history: cache.history, revision: cache.lastChangeRevision });
  }

  /** Sends the changes that a copy lacks. @returns false if they are no longer available */
  #update(copy: Copy): boolean {
    const { cache, history, revision: known } = copy;
    if (cache.history !== history) return false;
    if (cache.lastChangeRevision === known) return true;
    copy.revision = cache.lastChangeRevision;
    return cache.replayAfter(known, ({ revision, event: { type, stored } }) => {
      if (type === "DELETED") this.#send(["delete", cache.prefix, stored.key, revision]);
      else this.#send(["put", cache.prefix, stored.key, revision], stored.value);
    });
  }

  #send(change: CopyChange, value?: Uint8Array): void {
    const { channel } = this.#worker;
    if (value !== undefined) channel.send(Message.bytes, 0, value);
    channel.send(Message.change, 0, encodeJson(change));
  }
}
