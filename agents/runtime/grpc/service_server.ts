/** Serves the methods of a gRPC service on a unix socket, with plain objects as messages. */
import { dirname } from "node:path";
import { GrpcServer, type Method, type StreamingCall } from "../../../store/base/grpc/server.ts";
import { GrpcCode } from "../../../store/base/grpc/status.ts";
import { Http2Server } from "../../../store/base/http2/server.ts";
import { sleep, systemClock } from "../../machine/clock.ts";
import { messageOf } from "../../machine/log.ts";
import { type Service, serviceCodec } from "./service.ts";

const MAX_MESSAGE_BYTES = 4 * 1024 * 1024;

/** Errors: a thrown error ends the call with the status UNKNOWN and the error's message. */
export type UnaryHandler<Request> = (request: Request) => object | Promise<object>;
/** @param send sends another message */
export type StreamHandler<Request> = (request: Request, send: (message: object) => void) => void;

export interface ServedMethods<Request> {
  readonly answers: Readonly<Record<string, UnaryHandler<Request>>>;
  readonly streams?: Readonly<Record<string, StreamHandler<Request>>>;
}

/**
 * Replaces a socket that a previous server left.
 * @returns a function that stops the server; it resolves when its socket is removed
 */
export async function serveOnSocket<Request>(
  socketPath: string,
  service: Service,
  { answers, streams = {} }: ServedMethods<Request>,
): Promise<() => Promise<void>> {
  await Deno.mkdir(dirname(socketPath), { recursive: true });
  await Deno.remove(socketPath).catch((error) => {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  });
  const methods = new Map<string, Method>([
    ...Object.entries(answers).map(([name, response]) => unary(service, name, response)),
    ...Object.entries(streams).map(([name, response]) => streaming(service, name, response)),
  ]);
  const { after } = systemClock;
  const grpc = new GrpcServer(methods, { maxMessageBytes: MAX_MESSAGE_BYTES, after });
  const server = new Http2Server({
    now: () => performance.now(),
    onStream: (stream, peer) => grpc.serve(stream, peer),
  });
  server.listenUnix(socketPath);
  const { ino } = await Deno.lstat(socketPath);
  return async () => {
    await server.shutdown(0);
    // Deno removes the socket a little later, which must not affect the socket of the next server.
    for (let i = 0; i < 100 && await inodeOf(socketPath) === ino; i++) await sleep(systemClock, 1);
  };
}

function unary<Request>(
  service: Service,
  name: string,
  answer: UnaryHandler<Request>,
): [string, Method] {
  const codec = serviceCodec(service);
  const [input, output] = service.methods[name];
  const run: Extract<Method, { kind: "unary" }>["run"] = (message, call) => {
    // The message is valid only until `run` returns, so it is decoded before anything is awaited.
    const response = Promise.try(() => answer(codec.decode<Request>(input, message)));
    response.then((value) => call.reply(codec.encode(output, value))).catch((error) => {
      call.fail({ code: GrpcCode.unknown, message: messageOf(error) });
    });
  };
  return [`/${service.name}/${name}`, { kind: "unary", run }];
}

function streaming<Request>(
  service: Service,
  name: string,
  answer: StreamHandler<Request>,
): [string, Method] {
  const codec = serviceCodec(service);
  const [input, output] = service.methods[name];
  const open = (call: StreamingCall) => {
    call.onMessage = (message) => {
      try {
        const send = (value: object) => void call.send(codec.encode(output, value));
        answer(codec.decode<Request>(input, message), send);
      } catch (error) {
        call.fail({ code: GrpcCode.unknown, message: messageOf(error) });
      }
    };
  };
  return [`/${service.name}/${name}`, { kind: "stream", open }];
}

async function inodeOf(path: string): Promise<number | null> {
  return (await Deno.lstat(path).catch(() => null))?.ino ?? null;
}
