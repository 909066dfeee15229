/**
 * The `Store` interface over a member on another thread, whose side is `host.ts`. Requests reach the
 * member in the order of the calls. The revision, the status and the members are copies: they are at
 * least as new as any result or event, and otherwise at most a heartbeat old.
 */
import { ProtoWriter } from "../base/protobuf.ts";
import type { Channel } from "../base/threads/channel.ts";
import type { WorkerChannel, WorkerHandlers } from "../base/threads/worker_channel.ts";
import type { Log } from "../interfaces.ts";
import { MemberError } from "../member/member_error.ts";
import type { MemberRecord } from "../member/membership.ts";
import type { ServedStore } from "../mod.ts";
import { encodeDeleteRange, encodePut, encodeTxn } from "../mvcc/request_codec.ts";
import type {
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  StoreFailure,
  TxnRequest,
  WatchNotice,
  WatchRequest,
} from "../mvcc/types.ts";
import type { Store, StoreStatus, WatchHandle } from "../store.ts";
import type { Calls } from "./host.ts";
import {
  type MemberState,
  type OpenRequest,
  REQUEST,
  RESPONSE,
  type SentError,
  ValueLine,
} from "./messages.ts";

/** Requests beyond this backlog are rejected, like those beyond the member's own queue. */
export const REQUEST_BYTES = 64 * 1024 * 1024;
/** A member responds to each request within seconds, if only with a timeout. */
const SILENT_MILLIS = 15_000;
const STOPPED: StoreFailure = { kind: "stopped" };

export interface ThreadDeps {
  /** Starts the thread, which runs a `StoreHost`. */
  readonly connect: (handlers: WorkerHandlers) => WorkerChannel;
  readonly log: Log;
  /** Monotonic milliseconds. */
  readonly now: () => number;
}

export interface ServedThread extends ServedStore {
  readonly store: ThreadedStore;
}

/**
 * Like `openServedStore`, on another thread. `failed` also resolves if the thread fails.
 * Errors: rejects as `openServedStore` does, and with MemberError if the thread fails.
 */
export async function openThreadedStore(
  request: OpenRequest,
  deps: ThreadDeps,
): Promise<ServedThread> {
  const store = new ThreadedStore(request.options.dataDirectory, deps);
  const ports = await store.open(request);
  return {
    store,
    ports,
    failed: store.failed,
    setTls(tls) {
      store.call("setTls", tls).catch(({ message: reason }: Error) => {
        deps.log("warn", "failed to use the store's new certificate", { reason });
      });
    },
    group: {
      ownId: store.status().memberId,
      list: () => store.members,
      change: (change) => store.call("changeGroup", change),
      raiseStorageVersion: () => store.call("raiseStorageVersion", undefined),
      releaseFiles: () => store.call("releaseFiles", undefined),
    },
  };
}

interface Waiting {
  readonly resolve: (result: never) => void;
  readonly reject: (error: Error) => void;
}

export class ThreadedStore implements Store {
  revision = 0;
  members: readonly MemberRecord[] = [];
  readonly #dataDirectory: string;
  readonly #deps: ThreadDeps;
  readonly #thread: WorkerChannel;
  readonly #channel: Channel;
  readonly #line: ValueLine;
  readonly #writer = new ProtoWriter(4096);
  readonly #waiting = new Map<number, Waiting>();
  readonly #watches = new Map<number, (notice: WatchNotice) => void>();
  readonly #failed = Promise.withResolvers<Error>();
  /** Arrives before the result of `open`. */
  #status!: StoreStatus;
  #lastId = 0;
  /** Since when a request has waited without any message from the thread. */
  #silentSince = 0;
  #hasEnded = false;
  #threadError: MemberError | null = null;
  #closed: Promise<void> | null = null;

  constructor(dataDirectory: string, deps: ThreadDeps) {
    this.#dataDirectory = dataDirectory;
    this.#deps = deps;
    this.#thread = deps.connect({
      onMessage: (kind, id, bytes) => this.#take(kind, id, bytes),
      onError: (reason) => this.#fail(reason),
    });
    this.#channel = this.#thread.channel;
    this.#line = new ValueLine(this.#channel, false);
  }

  get failed(): Promise<Error> {
    return this.#failed.promise;
  }

  /** The first call. @returns the ports for clients */
  async open(request: OpenRequest): Promise<readonly number[]> {
    try {
      const ports = await this.call("open", request);
      if ("kind" in ports) throw this.#threadError;
      return ports;
    } catch (error) {
      this.#end("the store stops");
      throw error;
    }
  }

  /** From now on, the `startHistory` of the thread's `HostDeps` serves ranges. */
  async startHistory(options: unknown): Promise<void> {
    await this.call("startHistory", options);
  }

  range(request: RangeRequest): ReturnType<Store["range"]> {
    return this.#ask((id) => this.#line.send(REQUEST.range, id, request));
  }

  put(request: PutRequest): ReturnType<Store["put"]> {
    return this.#write(REQUEST.put, encodePut, request);
  }

  deleteRange(request: DeleteRangeRequest): ReturnType<Store["deleteRange"]> {
    return this.#write(REQUEST.deleteRange, encodeDeleteRange, request);
  }

  txn(request: TxnRequest): ReturnType<Store["txn"]> {
    return this.#write(REQUEST.txn, encodeTxn, request);
  }

  compact(revision: number): ReturnType<Store["compact"]> {
    return this.call("compact", revision);
  }

  leaseGrant(request: Parameters<Store["leaseGrant"]>[0]): ReturnType<Store["leaseGrant"]> {
    return this.call("leaseGrant", request);
  }

  leaseRevoke(id: bigint): ReturnType<Store["leaseRevoke"]> {
    return this.call("leaseRevoke", id);
  }

  leaseKeepAlive(id: bigint): ReturnType<Store["leaseKeepAlive"]> {
    return this.call("leaseKeepAlive", id);
  }

  watch(request: WatchRequest, onNotice: (notice: WatchNotice) => void): WatchHandle {
    const id = this.#nextId();
    if (this.#hasEnded) onNotice({ kind: "cancelled", reason: "the store stops" });
    else this.#watches.set(id, onNotice);
    this.#line.send(REQUEST.watch, id, request);
    return {
      requestProgress: () => this.#channel.send(REQUEST.progress, id),
      cancel: () => {
        if (this.#watches.delete(id)) this.#channel.send(REQUEST.cancel, id);
      },
    };
  }

  status(): StoreStatus {
    const isSilent = this.#waiting.size > 0 && this.#deps.now() - this.#silentSince > SILENT_MILLIS;
    const problem = this.#threadError?.message ??
      (isSilent ? `the store does not respond; check the disk of ${this.#dataDirectory}` : null);
    if (problem === null) return this.#status;
    return { ...this.#status, leaderId: 0n, problem, errors: [...this.#status.errors, problem] };
  }

  close(): Promise<void> {
    return this.#closed ??= this.#ask(
      (id) => this.#line.send(REQUEST.call, id, ["close"]),
      Infinity,
    )
      .then(() => {}).finally(() => this.#end("the store stops"));
  }

  call<Name extends keyof Calls>(
    name: Name,
    argument: Parameters<Calls[Name]>[0],
  ): Promise<Awaited<ReturnType<Calls[Name]>> | StoreFailure> {
    return this.#ask((id) => this.#line.send(REQUEST.call, id, [name, argument]));
  }

  #write<Request, Result>(
    kind: number,
    encode: (writer: ProtoWriter, request: Request) => void,
    request: Request,
  ): Promise<Result | StoreFailure> {
    return this.#ask((id) => {
      this.#writer.reset();
      encode(this.#writer, request);
      this.#channel.send(kind, id, this.#writer.view());
    });
  }

  #ask<Result>(
    send: (id: number) => void,
    backlogBytes = REQUEST_BYTES,
  ): Promise<Result | StoreFailure> {
    if (this.#hasEnded) return Promise.resolve(STOPPED);
    if (this.#channel.unsentBytes > backlogBytes) {
      return Promise.resolve({ kind: "tooManyRequests" });
    }
    if (this.#waiting.size === 0) this.#silentSince = this.#deps.now();
    return new Promise((resolve, reject) => {
      const id = this.#nextId();
      send(id);
      this.#waiting.set(id, { resolve, reject });
    });
  }

  /** A watch can outlast a whole round of IDs. */
  #nextId(): number {
    do this.#lastId = (this.#lastId + 1) & 0x3fffffff; while (this.#watches.has(this.#lastId));
    return this.#lastId;
  }

  #take(kind: number, id: number, bytes: Uint8Array): void {
    if (this.#line.takePart(kind, bytes)) return;
    const value = this.#line.read<never>(bytes);
    if (kind === RESPONSE.notice) return this.#notify(id, value);
    if (kind === RESPONSE.state) return this.#update(value);
    if (kind === RESPONSE.log) return this.#deps.log(...value as Parameters<Log>);
    if (kind === RESPONSE.failed) return this.#failed.resolve(errorOf(value));
    const { reject, resolve } = this.#waiting.get(id)!;
    this.#waiting.delete(id);
    if (this.#waiting.size > 0) this.#silentSince = this.#deps.now();
    if (kind === RESPONSE.result) resolve(value);
    else reject(errorOf(value));
  }

  #notify(id: number, notice: WatchNotice): void {
    const onNotice = this.#watches.get(id);
    if (notice.kind === "compacted" || notice.kind === "cancelled") this.#watches.delete(id);
    onNotice?.(notice);
  }

  #update({ members = this.members, revision, status }: MemberState): void {
    this.revision = revision;
    this.members = members;
    this.#status = { ...this.#status, ...status };
    this.#silentSince = this.#deps.now();
  }

  #fail(reason: string): void {
    if (this.#hasEnded) return;
    const message = `the thread of the store in ${this.#dataDirectory} failed: ${reason}; no ` +
      "acknowledged write is lost: start this server again";
    this.#threadError = new MemberError("internal", message);
    // An opening store reports it by its rejection.
    if (this.#status !== undefined) this.#deps.log("error", "this member stops", { reason });
    this.#end("the store's thread failed");
    this.#failed.resolve(this.#threadError);
  }

  #end(reason: string): void {
    this.#hasEnded = true;
    this.#thread.terminate();
    for (const { resolve } of this.#waiting.values()) resolve(STOPPED as never);
    this.#waiting.clear();
    for (const id of [...this.#watches.keys()]) this.#notify(id, { kind: "cancelled", reason });
  }
}

function errorOf({ kind, message }: SentError): Error {
  return kind === undefined ? new Error(message) : new MemberError(kind, message);
}
