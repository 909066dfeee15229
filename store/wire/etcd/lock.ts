/**
 * The Lock service: waits until a client's lease holds a named lock.
 * Source: v3lockpb.Lock, etcd server/etcdserver/api/v3lock.
 */
import { encodeDeleteRange } from "../../mvcc/request_codec.ts";
import { ProtoWriter } from "../../base/protobuf.ts";
import type { Method } from "../../base/grpc/server.ts";
import { GrpcCode } from "../../base/grpc/status.ts";
import { decodeLeniently } from "../messages.ts";
import type { ServiceContext } from "./context.ts";
import { KeyQueue, Refusal, respondOnce } from "./key_queue.ts";

interface LockRequest {
  readonly name: Uint8Array;
  readonly lease: bigint;
}

/** @returns the service's methods by path */
export function lockMethods(context: ServiceContext): [string, Method][] {
  const service = "/v3lockpb.Lock/";
  return [
    [`${service}Lock`, {
      kind: "stream",
      open: (call) =>
        respondOnce(context, call, async (message, caller) => {
          const { name, lease } = decodeLeniently<LockRequest>("LockRequest", message);
          const queue = new KeyQueue(context, caller, call);
          const { place } = await queue.enter(name, lease);
          await queue.waitForTurn(name, place);
          const { kvs, revision } = await queue.read({ kind: "range", key: place.key });
          if (kvs.length === 0) {
            throw new Refusal({ code: GrpcCode.unknown, message: "mutex: session is expired" });
          }
          return { revision, write: (writer) => writer.bytesField(2, place.key) };
        }),
    }],
    [`${service}Unlock`, {
      kind: "unary",
      run: (message, call) =>
        context.asCaller(call, (caller) => {
          const { key } = decodeLeniently<{ key: Uint8Array }>("UnlockRequest", message);
          const writer = new ProtoWriter();
          encodeDeleteRange(writer, { kind: "deleteRange", key });
          context.submit(call, { kind: "deleteRange", message: writer.finish(), caller });
        }),
    }],
  ];
}
