/**
 * Reads ranges with KV/RangeStream of etcd 3.7. A stream that fails on the way is not resumed: the
 * caller reads in pages instead, which also move between endpoints.
 * Source: k8s.io/apiserver 0.37, pkg/storage/etcd3.
 */
import type { Timer } from "../interfaces.ts";
import { EMPTY_BYTES, ProtoReader } from "../base/protobuf.ts";
import type { KeyValue, RangeResponse } from "../mvcc/types.ts";
import { decodeRangeResponse } from "../wire/etcd/decode.ts";
import type { ClientCall } from "../base/grpc/client.ts";
import { GrpcCode } from "../base/grpc/status.ts";
import type { Endpoints } from "./endpoints.ts";

/** Time until a store without the call is tried again; it might have been upgraded. */
const RETRY_MILLIS = 10 * 60_000;

export interface StreamedRange {
  readonly response: RangeResponse;
  /** The encoded RangeResponse of the last chunk, which has the header. */
  readonly last: Uint8Array;
}

export class RangeStreams {
  readonly #endpoints: Endpoints;
  readonly #timer: Timer;
  #retryAtMillis = -Infinity;

  constructor(endpoints: Endpoints, timer: Timer) {
    this.#endpoints = endpoints;
    this.#timer = timer;
  }

  /**
   * @param request an encoded RangeRequest in key order, without revision filters
   * @returns null if the stream did not deliver the whole range
   */
  async read(request: Uint8Array): Promise<StreamedRange | null> {
    if (this.#timer.now() < this.#retryAtMillis) return null;
    const { promise, resolve } = Promise.withResolvers<GrpcCode>();
    const kvs: KeyValue[] = [];
    let latest = null as StreamedRange | null;
    let stopTimeout = () => {};
    // The request timeout applies to each chunk, as the whole range can take any time.
    const expectChunk = () => {
      stopTimeout();
      stopTimeout = this.#timer.after(this.#endpoints.timeoutMillis, () => call?.cancel());
    };
    const call: ClientCall | null = await this.#endpoints.stream("/etcdserverpb.KV/RangeStream", {
      onMessage: (message) => {
        latest = decodeChunk(message);
        if (latest === null) return call?.cancel();
        for (const kv of latest.response.kvs) kvs.push(kv);
        expectChunk();
      },
      onEnd: ({ status }) => resolve(status.code),
    });
    if (call === null) return null;
    expectChunk();
    call.send(request);
    call.end();
    const code = await promise;
    stopTimeout();
    if (code === GrpcCode.unimplemented) this.#retryAtMillis = this.#timer.now() + RETRY_MILLIS;
    if (code !== GrpcCode.ok || latest === null || latest.response.revision === 0) return null;
    return { response: { ...latest.response, kvs }, last: latest.last };
  }
}

/** @returns the content of a RangeStreamResponse, which owns its bytes; null if it is malformed */
export function decodeChunk(message: Uint8Array): StreamedRange | null {
  const reader = new ProtoReader(message);
  let last: Uint8Array = EMPTY_BYTES;
  while (reader.next()) {
    if (reader.field === 1) last = reader.bytes().slice();
    else reader.skip();
  }
  const response = reader.failed ? null : decodeRangeResponse(last);
  return response === null ? null : { response, last };
}
