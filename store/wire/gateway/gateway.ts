/**
 * The etcd API as JSON over plain HTTP: `POST /v3/kv/put` and so on, for clients without gRPC.
 * Source: etcd server/embed/serve.go and grpc-gateway, whose responses are the same.
 */
import type { Timer } from "../../interfaces.ts";
import type { Method } from "../../base/grpc/server.ts";
import {
  GrpcCode,
  type GrpcStatus,
  malformedTimeout,
  parseTimeout,
} from "../../base/grpc/status.ts";
import type { HttpExchange } from "../../base/http/exchange.ts";
import { GatewayCall, httpStatusOf, statusJson } from "./gateway_call.ts";
import { encodeJson, JsonProblem } from "./json_codec.ts";
import { JsonSplitter } from "./json_splitter.ts";
import { findRoute, type Route } from "./routes.ts";

export interface GatewayOptions {
  readonly methods: ReadonlyMap<string, Method>;
  /** Largest request, bytes of protobuf. */
  readonly maxMessageBytes: number;
  readonly timer: Timer;
}

/** Allows for the overhead of base64, field names and braces. */
const JSON_GROWTH = 1.5;

/** @returns whether the path is one of the gateway's */
export function isGatewayPath(path: string): boolean {
  return path.startsWith("/v3/") || path.startsWith("/v3beta/");
}

/** Handles one request; the exchange's body has not been read yet. */
export function serveGateway(exchange: HttpExchange, options: GatewayOptions): void {
  const route = findRoute(exchange.path);
  const method = route === undefined ? undefined : options.methods.get(route.method);
  if (route === undefined || method === undefined) {
    return refuse(exchange, { code: GrpcCode.notFound, message: "Not Found" });
  }
  if (exchange.method !== "POST") {
    return refuse(exchange, { code: GrpcCode.unimplemented, message: "Method Not Allowed" });
  }
  const call = new GatewayCall(exchange, route);
  if (!startDeadline(call, exchange, options.timer)) return;
  if (method.kind === "stream") method.open(call);
  readBody(exchange, { call, route, options }, (message) => {
    if (method.kind === "stream") call.onMessage(message);
    else method.run(message, call);
  });
}

function refuse(exchange: HttpExchange, status: GrpcStatus): void {
  exchange.onEnd = () => {
    exchange.answer(httpStatusOf(status.code), "application/json", statusJson(status));
  };
}

/** Passes on the messages of a body; an empty body is a message without fields. */
function readBody(
  exchange: HttpExchange,
  parts: {
    readonly call: GatewayCall;
    readonly route: Route;
    readonly options: GatewayOptions;
  },
  onMessage: (message: Uint8Array) => void,
): void {
  const { call, route, options } = parts;
  const splitter = new JsonSplitter(options.maxMessageBytes * JSON_GROWTH);
  let count = 0;
  const take = (text: string) => {
    if (call.over || (count++ > 0 && !route.takesMany)) return;
    try {
      onMessage(encodeJson(route.request, text));
    } catch (error) {
      if (!(error instanceof JsonProblem)) throw error;
      call.cancel({ code: GrpcCode.invalidArgument, message: error.message });
    }
  };
  exchange.onData = (bytes) => {
    if (call.over || splitter.push(bytes, take)) return;
    call.cancel({ code: GrpcCode.invalidArgument, message: "etcdserver: request is too large" });
  };
  exchange.onEnd = () => {
    if (splitter.rest !== "") take(splitter.rest);
    else if (count === 0 && !route.takesMany) take("{}");
    if (!call.over) call.onEnd();
  };
}

function startDeadline(call: GatewayCall, exchange: HttpExchange, timer: Timer): boolean {
  const timeout = exchange.header("grpc-timeout");
  if (timeout === undefined) return true;
  const millis = parseTimeout(timeout);
  if (millis === null) {
    refuse(exchange, { ...malformedTimeout(timeout), code: GrpcCode.invalidArgument });
    return false;
  }
  call.stopDeadline = timer.after(millis, () => {
    call.cancel({ code: GrpcCode.deadlineExceeded, message: "context deadline exceeded" });
  });
  return true;
}
