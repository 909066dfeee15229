/**
 * A remote Store: a Balsa member or etcd, plain or TLS, with one or several endpoints. Reads fail
 * over to another endpoint; a write is retried only if the server has certainly not received it.
 * Watches resume without a gap.
 */
import {
  type CallKind,
  type ClientDeps,
  Endpoints,
  type RemoteStoreConfig,
} from "./client/endpoints.ts";
import { readCompaction } from "./client/compaction.ts";
import { RangeStreams } from "./client/range_stream.ts";
import { RemoteWatch } from "./client/remote_watch.ts";
import { Timeline } from "./client/timeline.ts";
import type { Store, StoreStatus, WatchHandle } from "./mod.ts";
import { encodeCompaction, encodeLeaseGrant, encodeLeaseRevoke } from "./mvcc/admin_codec.ts";
import { ProtoWriter } from "./base/protobuf.ts";
import { copyShortLived } from "./base/short_lived.ts";
import { isWrite, someOp } from "./mvcc/request_check.ts";
import { encodeDeleteRange, encodePut, encodeRange, encodeTxn } from "./mvcc/request_codec.ts";
import { hasFilters, isKeyOrder } from "./mvcc/storage/range.ts";
import type {
  DeleteRangeRequest,
  DeleteRangeResponse,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  StoreFailure,
  TxnRequest,
  TxnResponse,
  WatchNotice,
  WatchRequest,
} from "./mvcc/types.ts";
import {
  decodeDeleteRangeResponse,
  decodeLeaseResponse,
  decodePutResponse,
  decodeRangeResponse,
  decodeRevision,
  decodeStatus,
  decodeTxnResponse,
  unknownStatus,
} from "./wire/etcd/decode.ts";

export type { ClientDeps, RemoteStoreConfig } from "./client/endpoints.ts";
export { askMembers, type ClusterMember, type MembersResponse } from "./client/members.ts";
export { readSnapshot, type RemoteSnapshot } from "./client/save_snapshot.ts";
export { denoDeps } from "./deno_runtime.ts";
export { limitLog } from "./base/log_limit.ts";

const KV = "/etcdserverpb.KV/";
const LEASE = "/etcdserverpb.Lease/";
const MALFORMED: StoreFailure = {
  kind: "invalidRequest",
  detail: "malformed response from the server",
};

type Lease = { readonly kind: "lease"; readonly id: bigint; readonly ttlSeconds: number };

/** Opens a remote store and waits until an endpoint responds or the request timeout passes. */
export async function openRemoteStore(
  config: RemoteStoreConfig,
  deps: ClientDeps,
): Promise<Store | StoreFailure> {
  const store = new RemoteStore(config, deps);
  const failure = await store.refreshStatus();
  if (failure === null) return store;
  await store.close();
  return failure;
}

class RemoteStore implements Store {
  readonly #endpoints: Endpoints;
  readonly #deps: ClientDeps;
  readonly #rangeStreams: RangeStreams;
  readonly #watches = new Set<RemoteWatch>();
  readonly #timeline = new Timeline();
  #status: StoreStatus = unknownStatus();
  #refreshing = false;

  constructor(config: RemoteStoreConfig, deps: ClientDeps) {
    this.#endpoints = new Endpoints(config, deps);
    this.#rangeStreams = new RangeStreams(this.#endpoints, deps.timer);
    this.#deps = deps;
  }

  /** The highest revision in any response; it decreases if the store was restored. */
  get revision(): number {
    return this.#timeline.revision;
  }

  range(request: RangeRequest): Promise<RangeResponse | StoreFailure> {
    const message = encoded((writer) => encodeRange(writer, request));
    const isStale = request.serializable === true;
    const decode = decodeRangeResponse;
    const { key } = request;
    const options = { decode, idempotent: true, isLocal: isStale, isStale, key };
    return this.#ask(`${KV}Range`, message, options);
  }

  async rangeStream(request: RangeRequest): Promise<RangeResponse | null> {
    // Their UNIMPLEMENTED would look like that of an older etcd.
    if (!isKeyOrder(request) || hasFilters(request)) return null;
    const floor = request.serializable ? 0 : this.revision;
    const range = await this.#rangeStreams.read(encoded((writer) => encodeRange(writer, request)));
    if (range !== null) this.#saw(range.last, floor);
    return range?.response ?? null;
  }

  put(request: PutRequest): Promise<PutResponse | StoreFailure> {
    const message = encoded((writer) => encodePut(writer, request));
    return this.#ask(`${KV}Put`, message, { decode: decodePutResponse, idempotent: false });
  }

  deleteRange(request: DeleteRangeRequest): Promise<DeleteRangeResponse | StoreFailure> {
    const message = encoded((writer) => encodeDeleteRange(writer, request));
    const decode = decodeDeleteRangeResponse;
    return this.#ask(`${KV}DeleteRange`, message, { decode, idempotent: false });
  }

  txn(request: TxnRequest): Promise<TxnResponse | StoreFailure> {
    const message = encoded((writer) => encodeTxn(writer, request));
    const idempotent = !someOp(request, isWrite);
    const isLocal = !someOp(request, (op) => op.kind === "range" && !op.serializable);
    return this.#ask(`${KV}Txn`, message, { decode: decodeTxnResponse, idempotent, isLocal });
  }

  compact(
    revision: number,
  ): Promise<{ readonly kind: "compactedTo"; readonly revision: number } | StoreFailure> {
    const message = encodeCompaction({ revision, physical: false });
    const decode = () => ({ kind: "compactedTo" as const, revision });
    return this.#ask(`${KV}Compact`, message, { decode, idempotent: false });
  }

  watch(request: WatchRequest, onNotice: (notice: WatchNotice) => void): WatchHandle {
    const watch = new RemoteWatch(this.#endpoints, {
      timer: this.#deps.timer,
      request,
      onNotice: (notice) => {
        if (notice.kind === "compacted" || notice.kind === "cancelled") this.#watches.delete(watch);
        if (notice.kind !== "compacted") return onNotice(notice);
        // etcd leaves the revision out of this message's header.
        const revision = Math.max(notice.revision, notice.compactRevision, this.revision);
        onNotice({ ...notice, revision });
      },
      onResponse: (message) => this.#saw(message),
      onBehind: () => void this.#checkRevision(),
    });
    this.#watches.add(watch);
    const endpoints = this.#endpoints;
    return {
      get reportsProgress() {
        return endpoints.progressNotices !== "unreliable";
      },
      requestProgress: () => watch.requestProgress(),
      cancel: () => {
        this.#watches.delete(watch);
        watch.cancel();
      },
    };
  }

  leaseGrant(
    request: { readonly id: bigint; readonly ttlSeconds: number },
  ): Promise<Lease | StoreFailure> {
    const decode = decodeLeaseResponse;
    const message = encodeLeaseGrant(request);
    return this.#ask(`${LEASE}LeaseGrant`, message, { decode, idempotent: false });
  }

  leaseRevoke(
    id: bigint,
  ): Promise<{ readonly kind: "revoked"; readonly revision: number } | StoreFailure> {
    const decode = (message: Uint8Array) => ({
      kind: "revoked" as const,
      revision: decodeRevision(message),
    });
    return this.#ask(`${LEASE}LeaseRevoke`, encodeLeaseRevoke({ id }), {
      decode,
      idempotent: false,
    });
  }

  async leaseKeepAlive(id: bigint): Promise<Lease | StoreFailure> {
    const message = encoded((writer) => writer.bigField(1, id));
    // A stream of one message each way is the same on the wire as a unary call.
    const options = { decode: decodeLeaseResponse, idempotent: true, isStale: true };
    const lease = await this.#ask(`${LEASE}LeaseKeepAlive`, message, options);
    return lease.kind === "lease" && lease.ttlSeconds <= 0 ? { kind: "leaseNotFound" } : lease;
  }

  /** The last status of the current endpoint; each call refreshes it for the next one. */
  status(): StoreStatus {
    if (!this.#refreshing && !this.#endpoints.closed) {
      this.#refreshing = true;
      void this.refreshStatus().finally(() => this.#refreshing = false);
    }
    return this.#status;
  }

  /** @returns the failure, or null once the status is fresh */
  async refreshStatus(): Promise<StoreFailure | null> {
    const path = "/etcdserverpb.Maintenance/Status";
    const options = { idempotent: true, prefersLeader: true };
    const response = await this.#endpoints.call(path, new Uint8Array(0), options);
    if (response.kind !== "message") return response;
    this.#saw(response.message);
    const status = decodeStatus(response.message);
    if (status === null) return MALFORMED;
    this.#status = status;
    return null;
  }

  close(): Promise<void> {
    this.#endpoints.close();
    for (const watch of this.#watches) watch.cancel();
    this.#watches.clear();
    return Promise.resolve();
  }

  async #ask<T extends { readonly kind: string }>(
    path: string,
    message: Uint8Array,
    options: CallKind & {
      readonly decode: (message: Uint8Array) => T | null;
      /** The response may lack writes that were acknowledged earlier. */
      readonly isStale?: boolean;
      /** A key that the client has permission to read. */
      readonly key?: Uint8Array;
    },
  ): Promise<T | StoreFailure> {
    const floor = options.isStale ? 0 : this.revision;
    const response = await this.#endpoints.call(path, message, options);
    if (response.kind !== "message") return this.#withRevisions(response, options.key);
    this.#saw(response.message, floor);
    return options.decode(response.message) ?? MALFORMED;
  }

  /** Adds the revisions that a member in this process reports, and that no gRPC status contains. */
  #withRevisions(
    failure: StoreFailure,
    key: Uint8Array = Uint8Array.of(0),
  ): StoreFailure | Promise<StoreFailure> {
    if (failure.kind === "futureRevision") return { ...failure, revision: this.revision };
    if (failure.kind !== "compacted") return failure;
    return readCompaction(this, key, this.#deps.timer);
  }

  /** A different store lacks the history that watches would resume from. */
  #saw(message: Uint8Array, floor = 0): void {
    if (!this.#timeline.takes(message, floor)) return;
    const { revision } = this.#timeline;
    this.#deps.log("warn", "the store was restored or replaced; watches have to start again", {
      revision,
    });
    for (const watch of [...this.#watches]) watch.lose(revision);
  }

  /** A member may lag behind a watch; a store that does was restored, which any read shows. */
  async #checkRevision(): Promise<void> {
    await this.range({ kind: "range", key: Uint8Array.of(0), countOnly: true });
  }
}

const scratch = new ProtoWriter();

function encoded(write: (writer: ProtoWriter) => void): Uint8Array {
  scratch.reset();
  write(scratch);
  return copyShortLived(scratch.view());
}
