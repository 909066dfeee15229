/** A CRI socket whose requests a test reads as bytes, without the kubelet's own table of messages. */
import { systemClock } from "../../agents/machine/clock.ts";
import { GrpcServer, type Method } from "../../store/base/grpc/server.ts";
import { Http2Server } from "../../store/base/http2/server.ts";

/** Errors: a rejection ends the call with the error's `code` and message. */
export type Respond = (path: string, request: Uint8Array) => Promise<Uint8Array>;

const UNKNOWN = 2;

/**
 * Serves every method as a unary call.
 * @returns a function that stops the server
 */
export function serveBytes(socketPath: string, respond: Respond): () => Promise<void> {
  const methods = new Map<string, Method>();
  methods.get = (path) => ({
    kind: "unary",
    run: (message, call) => {
      respond(path, Uint8Array.from(message)).then((response) => call.reply(response))
        .catch(({ code, message }) => call.fail({ code: code ?? UNKNOWN, message }));
    },
  });
  const grpc = new GrpcServer(methods, { maxMessageBytes: 2 ** 24, after: systemClock.after });
  const server = new Http2Server({
    now: () => performance.now(),
    onStream: (stream, peer) => grpc.serve(stream, peer),
  });
  server.listenUnix(socketPath);
  return () => server.shutdown(0);
}

export type WireField = readonly [number: number, value: bigint | Uint8Array];

/** The fields of a protobuf message. Errors: throws on a wire type that CRI does not use. */
export function wireFields(bytes: Uint8Array): readonly WireField[] {
  let at = 0;
  const varint = () => {
    let value = 0n;
    for (let shift = 0n;; shift += 7n) {
      value |= BigInt(bytes[at] & 0x7f) << shift;
      if (bytes[at++] < 0x80) return BigInt.asIntN(64, value);
    }
  };
  const fields: WireField[] = [];
  while (at < bytes.length) {
    const tag = Number(varint());
    if (tag % 8 !== 0 && tag % 8 !== 2) throw new Error(`unexpected wire type ${tag % 8}`);
    const value = varint();
    fields.push([tag >> 3, tag % 8 === 0 ? value : bytes.subarray(at, at += Number(value))]);
  }
  return fields;
}

/** The strings at a path of field numbers. */
export function textsAt(bytes: Uint8Array, ...path: readonly number[]): readonly string[] {
  if (path.length === 0) return [new TextDecoder().decode(bytes)];
  return wireFields(bytes).flatMap(([number, value]) =>
    number === path[0] && typeof value !== "bigint" ? textsAt(value, ...path.slice(1)) : []
  );
}
