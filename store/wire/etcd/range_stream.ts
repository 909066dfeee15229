/**
 * KV/RangeStream: a range in chunks, all at one revision. Only the last chunk has the header, `more`
 * and `count`. A client that does not read holds one chunk of memory and does not delay compaction.
 * Source: etcd v3.7 rpc.proto, RangeStreamResponse { range_response 1 }.
 */
import type { RangeCursor } from "../../mvcc/api.ts";
import type { Identity } from "../../mvcc/outcome.ts";
import { EMPTY_BYTES, type ProtoWriter } from "../../base/protobuf.ts";
import { decodeRange } from "../../mvcc/request_codec.ts";
import { hasFilters, isKeyOrder } from "../../mvcc/storage/range.ts";
import type { RangeRequest } from "../../mvcc/types.ts";
import type { StreamingCall } from "../../base/grpc/server.ts";
import { GrpcCode } from "../../base/grpc/status.ts";
import type { ServiceContext } from "./context.ts";
import { isOutdated } from "./errors.ts";

/** As in etcd, the first chunk is small, so that the client can begin, and the next ones double. */
const FIRST_CHUNK_KEYS = 10;
/** These two limit the time that a chunk blocks the member's thread. */
const MAX_CHUNK_KEYS = 10_240;
const MAX_CHUNK_BYTES = 512 * 1024;
/** Keys between two checks of a chunk's size. */
const MAX_STEP_KEYS = 16;

export function openRangeStream(context: ServiceContext, call: StreamingCall): void {
  const unimplemented = (feature: string) =>
    call.fail({ code: GrpcCode.unimplemented, message: `RangeStream does not support ${feature}` });
  call.onEnd = () => context.malformed(call);
  call.onMessage = (message) => {
    call.onMessage = call.onEnd = () => {};
    const request = decodeRange(message.slice());
    if (request.kind !== "range") return context.fail(call, request);
    if (!isKeyOrder(request)) return unimplemented("custom sort orders");
    if (hasFilters(request)) return unimplemented("revision filters");
    context.asCaller(call, (caller) => void sendRange(context, call, request, caller));
  };
}

async function sendRange(
  context: ServiceContext,
  call: StreamingCall,
  request: RangeRequest,
  caller: Identity | null,
): Promise<void> {
  const cursor = await context.member.openRange(request, caller);
  if ("kind" in cursor) {
    if (!isOutdated(cursor)) return context.fail(call, cursor);
    return sendRange(context, call, request, context.currentCaller(call, caller));
  }
  const maxBytes = Math.min(MAX_CHUNK_BYTES, context.options.maxRequestBytes);
  const slices = context.member.slices();
  let keysLeft = request.limit || Infinity;
  let lastKeys = EMPTY_BYTES;
  for (let keys = FIRST_CHUNK_KEYS; !call.over; keys = Math.min(2 * keys, MAX_CHUNK_KEYS)) {
    const writer = call.beginReply();
    const start = writer.beginMessage(1);
    const keysStart = writer.length;
    const written = slices.run(() => encodeChunk(writer, cursor, keys, maxBytes));
    if (typeof written !== "number") {
      context.fail(call, written);
      break;
    }
    keysLeft -= written;
    // kube-apiserver rejects `more` in a chunk without keys, so the last ones wait for the count.
    const waits = keysLeft === 0 && !cursor.done;
    if (waits && written > 0) lastKeys = writer.bytes.slice(keysStart, writer.length);
    if (cursor.done) {
      writer.raw(lastKeys);
      context.writeHeader(writer, cursor.revision);
      writer.boolField(3, cursor.more);
      writer.int64Field(4, cursor.count);
    }
    writer.endMessage(start);
    // A slice that only counts, or that passes deleted keys, has nothing to send.
    const hasRoom = waits || (written === 0 && !cursor.done) || call.sendReply();
    if (cursor.done) call.end();
    if (call.over) break;
    cursor.close();
    if (!hasRoom) await new Promise<void>((resolve) => call.onDrain = call.onCancel = resolve);
    await slices.next();
    const failure = cursor.reopen();
    if (failure !== undefined) context.fail(call, failure);
  }
  cursor.close();
}

/** @returns the number of keys written; at most `keys` are visited */
function encodeChunk(
  writer: ProtoWriter,
  cursor: RangeCursor,
  keys: number,
  maxBytes: number,
): number {
  let written = 0;
  for (let left = keys; left > 0 && !cursor.done && writer.length < maxBytes;) {
    // Large values are read one at a time, so that a chunk exceeds its size by one of them.
    const fitting = written === 0 ? 1 : (maxBytes - writer.length) * written / writer.length;
    const step = Math.min(left, MAX_STEP_KEYS, Math.ceil(fitting));
    written += cursor.encodeInto(writer, step);
    if (cursor.isWaiting) break;
    left -= step;
  }
  return written;
}
