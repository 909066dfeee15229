/** A gRPC call whose client speaks JSON over plain HTTP. */
import { ProtoWriter } from "../../base/protobuf.ts";
import { PREFIX_BYTES } from "../../base/grpc/framing.ts";
import type { StreamingCall } from "../../base/grpc/server.ts";
import { GrpcCode, type GrpcStatus } from "../../base/grpc/status.ts";
import { type HttpExchange, ignore } from "../../base/http/exchange.ts";
import { type PeerIdentity, plainPeer } from "../../base/http2/socket.ts";
import { decodeToJson } from "./json_codec.ts";
import type { Route } from "./routes.ts";

const encoder = new TextEncoder();
const JSON_TYPE = "application/json";

/** By gRPC code. Source: grpc-gateway's HTTPStatusFromCode. */
const HTTP_STATUS: Readonly<Record<GrpcCode, number>> = {
  [GrpcCode.ok]: 200,
  [GrpcCode.cancelled]: 499,
  [GrpcCode.unknown]: 500,
  [GrpcCode.invalidArgument]: 400,
  [GrpcCode.deadlineExceeded]: 504,
  [GrpcCode.notFound]: 404,
  [GrpcCode.alreadyExists]: 409,
  [GrpcCode.permissionDenied]: 403,
  [GrpcCode.resourceExhausted]: 429,
  [GrpcCode.failedPrecondition]: 400,
  [GrpcCode.aborted]: 409,
  [GrpcCode.outOfRange]: 400,
  [GrpcCode.unimplemented]: 501,
  [GrpcCode.internal]: 500,
  [GrpcCode.unavailable]: 503,
  [GrpcCode.dataLoss]: 500,
  [GrpcCode.unauthenticated]: 401,
};

export function httpStatusOf(code: GrpcCode): number {
  return HTTP_STATUS[code];
}

/** etcd up to 3.5 uses `error` and 3.6 uses `message`; both are set. */
export function statusJson({ code, message }: GrpcStatus): string {
  return JSON.stringify({ error: message, code, message });
}

export class GatewayCall implements StreamingCall {
  readonly path: string;
  /** Certificates are not used here: clients authenticate with a token. */
  readonly peer: PeerIdentity;
  onMessage: (message: Uint8Array) => void = ignore;
  onEnd: () => void = ignore;
  onCancel: () => void = ignore;
  onDrain: () => void = ignore;
  over = false;
  stopDeadline: () => void = ignore;
  readonly #exchange: HttpExchange;
  readonly #route: Route;
  readonly #writer = new ProtoWriter(1024);
  #hasBegun = false;

  constructor(exchange: HttpExchange, route: Route) {
    this.#exchange = exchange;
    this.#route = route;
    this.path = route.method;
    this.peer = plainPeer(exchange.peer.address);
    exchange.onDrain = () => this.onDrain();
    exchange.onLost = () => {
      if (this.over) return;
      this.#close();
      this.onCancel();
    };
  }

  /** `Authorization` holds a token; `Grpc-Metadata-X` is the field x. */
  metadata(name: string): string | undefined {
    return this.#exchange.header(`grpc-metadata-${name}`) ??
      (name === "authorization" ? this.#exchange.header(name) : undefined);
  }

  beginReply(): ProtoWriter {
    this.#writer.reset();
    return this.#writer;
  }

  finishReply(): void {
    this.reply(this.#writer.view());
  }

  reply(message: Uint8Array): void {
    if (this.over) return;
    if (this.#route.sendsMany) {
      this.send(message);
      return this.end();
    }
    this.#close();
    this.#exchange.answer(200, JSON_TYPE, decodeToJson(this.#route.response, message));
  }

  replyParts(parts: readonly Uint8Array[]): void {
    const writer = this.beginReply();
    for (const part of parts) writer.raw(part);
    this.finishReply();
  }

  send(message: Uint8Array): boolean {
    if (this.over) return false;
    if (!this.#route.sendsMany) {
      this.reply(message);
      return true;
    }
    return this.#sendLine(`{"result":${decodeToJson(this.#route.response, message)}}\n`);
  }

  sendReply(): boolean {
    return this.send(this.#writer.view());
  }

  sendFramed(framed: Uint8Array): boolean {
    return this.send(framed.subarray(PREFIX_BYTES));
  }

  end(): void {
    if (this.over) return;
    this.#close();
    if (!this.#hasBegun) this.#exchange.begin(200, JSON_TYPE);
    this.#exchange.end();
  }

  fail(status: GrpcStatus): void {
    if (this.over) return;
    this.#close();
    if (!this.#route.sendsMany) {
      this.#exchange.answer(httpStatusOf(status.code), JSON_TYPE, statusJson(status));
      return;
    }
    this.#sendLine(`{"error":${statusJson(status)}}\n`, httpStatusOf(status.code));
    this.#exchange.end();
  }

  /** Ends the call from this side while its method is running. */
  cancel(status: GrpcStatus): void {
    if (this.over) return;
    this.onCancel();
    this.fail(status);
  }

  #sendLine(line: string, status = 200): boolean {
    if (!this.#hasBegun) this.#exchange.begin(status, JSON_TYPE);
    this.#hasBegun = true;
    return this.#exchange.write(encoder.encode(line));
  }

  #close(): void {
    this.over = true;
    this.stopDeadline();
  }
}
