/**
 * A remote watch that resumes after a lost connection. It ends only with the store, or when the
 * server reports that the history was compacted.
 */
import { ProtoWriter } from "../base/protobuf.ts";
import type { WatchHandle } from "../mod.ts";
import type { StoreEvent, WatchNotice, WatchRequest } from "../mvcc/types.ts";
import type { Timer } from "../interfaces.ts";
import { decodeWatchResponse, type WatchResponse } from "../wire/etcd/decode.ts";
import type { ClientCall } from "../base/grpc/client.ts";
import type { Endpoints } from "./endpoints.ts";

const WATCH = "/etcdserverpb.Watch/Watch";
const RETRY_MILLIS = 100;

export class RemoteWatch implements WatchHandle {
  readonly #endpoints: Endpoints;
  readonly #timer: Timer;
  readonly #request: WatchRequest;
  readonly #onNotice: (notice: WatchNotice) => void;
  readonly #onResponse: (message: Uint8Array) => void;
  readonly #onBehind: () => void;
  #call: ClientCall | null = null;
  /** First revision not received yet; 0 until the server reported where the watch begins. */
  #nextRevision: number;
  #parts: StoreEvent[] = [];
  #created = false;
  #progressWanted = false;
  #over = false;

  constructor(
    endpoints: Endpoints,
    options: {
      readonly timer: Timer;
      readonly request: WatchRequest;
      readonly onNotice: (notice: WatchNotice) => void;
      /** Called with each response, for its header. */
      readonly onResponse: (message: Uint8Array) => void;
      /** The member that resumes the watch is behind the revision already received. */
      readonly onBehind: () => void;
    },
  ) {
    this.#endpoints = endpoints;
    this.#timer = options.timer;
    this.#request = options.request;
    this.#onNotice = options.onNotice;
    this.#onResponse = options.onResponse;
    this.#onBehind = options.onBehind;
    this.#nextRevision = options.request.startRevision ?? 0;
    void this.#open();
  }

  requestProgress(): void {
    this.#progressWanted = true;
    if (this.#created) void this.#sendProgressRequest();
  }

  async #sendProgressRequest(): Promise<void> {
    const call = this.#call;
    await this.#endpoints.checked;
    if (this.#endpoints.progressNotices === "reliable") call?.send(PROGRESS_REQUEST);
  }

  /** The history was compacted: the listener has to read the state again. */
  lose(revision: number): void {
    this.#finish({ kind: "compacted", compactRevision: revision, revision });
  }

  cancel(): void {
    this.#over = true;
    this.#call?.cancel();
  }

  async #open(): Promise<void> {
    this.#created = false;
    this.#parts = [];
    let ended = false;
    const call = await this.#endpoints.stream(WATCH, {
      onMessage: (message) => this.#take(message.slice()),
      onEnd: () => {
        ended = true;
        this.#call = null;
        this.#reopenLater();
      },
    });
    if (this.#over) return call?.cancel();
    if (call === null) return this.#reopenLater();
    if (ended) return;
    this.#call = call;
    call.send(this.#createRequest());
  }

  #reopenLater(): void {
    if (this.#over) return;
    if (this.#endpoints.closed) return this.#finish({ kind: "cancelled", reason: "store closed" });
    this.#timer.after(RETRY_MILLIS, () => {
      if (!this.#over) void this.#open();
    });
  }

  #finish(notice: WatchNotice): void {
    if (this.#over) return;
    this.#over = true;
    this.#call?.cancel();
    this.#onNotice(notice);
  }

  #createRequest(): Uint8Array {
    const { key, rangeEnd, progressNotify, noPut, noDelete, prevKv } = this.#request;
    const writer = new ProtoWriter(128);
    const start = writer.beginMessage(1);
    writer.bytesField(1, key);
    writer.bytesField(2, rangeEnd);
    writer.int64Field(3, this.#nextRevision);
    writer.boolField(4, progressNotify);
    const filters = [...(noPut ? [0] : []), ...(noDelete ? [1] : [])];
    if (filters.length > 0) writer.bytesField(5, Uint8Array.from(filters));
    writer.boolField(6, prevKv);
    writer.endMessage(start);
    return writer.finish();
  }

  #take(bytes: Uint8Array): void {
    const response = decodeWatchResponse(bytes);
    if (response === null || this.#over) return;
    this.#onResponse(bytes);
    if (this.#isOver()) return;
    if (response.canceled) return this.#onCanceled(response);
    if (response.created) {
      this.#created = true;
      if (this.#nextRevision === 0) this.#nextRevision = response.revision + 1;
      if (response.revision < this.#nextRevision - 1) this.#onBehind();
      if (this.#progressWanted) void this.#sendProgressRequest();
      return;
    }
    if (response.events.length === 0 && !response.fragment) {
      return this.#onProgress(response.revision);
    }
    // One revision can have more events than a call can have arguments.
    for (const event of response.events) this.#parts.push(event);
    if (response.fragment) return;
    const events = this.#parts;
    this.#parts = [];
    if (events.length === 0) return;
    const revision = events[events.length - 1].kv.modRevision;
    this.#nextRevision = Math.max(this.#nextRevision, revision + 1);
    this.#onNotice({ kind: "events", revision, events });
  }

  /** The listener may end the watch while it handles a response. */
  #isOver(): boolean {
    return this.#over;
  }

  /** Everything up to the revision was received, so a resumed watch can start after it. */
  #onProgress(revision: number): void {
    this.#progressWanted = false;
    this.#nextRevision = Math.max(this.#nextRevision, revision + 1);
    this.#onNotice({ kind: "progress", revision });
  }

  #onCanceled(response: WatchResponse): void {
    const { compactRevision, revision } = response;
    if (compactRevision > 0) return this.#finish({ kind: "compacted", compactRevision, revision });
    // The watch opens again when its stream has ended.
    if (this.#endpoints.renewsToken(response.reason)) return this.#call?.cancel();
    const reason = response.reason === "" ? "cancelled by the server" : response.reason;
    this.#finish({ kind: "cancelled", reason });
  }
}

const PROGRESS_REQUEST = Uint8Array.of(0x1a, 0);
