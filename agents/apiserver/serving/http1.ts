/**
 * Converts HTTP/1.1 messages to ApiRequests and back, including protocol upgrades. Never buffers a
 * body beyond the limit, or writes to a socket whose queue is full.
 */
import { Buffer, isAscii } from "node:buffer";
import { createServer, type IncomingMessage, type Server, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import type { TLSSocket } from "node:tls";
import { badRequest, requestEntityTooLarge, unauthorized } from "../../api/status.ts";
import { joinBytes } from "../../api/text/join_bytes.ts";
import { drained } from "../../spdy/drained.ts";
import type { Peer } from "../auth/peers.ts";
import { BODY_LIMIT_BYTES } from "../body_limit.ts";
import {
  type ApiResponse,
  type ByteStream,
  errorResponse,
  headersOf,
  type Upgrade,
} from "../requests/message.ts";
import { type Chunks, slabsOf } from "../requests/slabs.ts";
import type { Endpoint } from "./endpoint.ts";
import { limitHttp1 } from "./overdue.ts";
import defer * as webSocket from "./web_socket.ts";

/** A server without a port: connections are accepted elsewhere, and passed to it as events. */
export function createHttp1(endpoint: Endpoint): Server {
  const { log } = endpoint;
  const server = createServer((message, response) => {
    serve(endpoint, message, response).catch((error) => {
      log("debug", "response failed", { error: String(error) });
      response.destroy();
    });
  });
  // `Overdue` closes idle connections, after a longer time: a client might just be sending its next
  // request.
  server.keepAliveTimeout = 0;
  // If `listening` is false, node:http treats the server as closing, and ends each connection after
  // one response.
  Object.defineProperty(server, "listening", { get: () => true });
  server.on("upgrade", (message: IncomingMessage, socket: Duplex, head: Uint8Array) => {
    socket.on("error", () => socket.destroy());
    serveUpgrade(endpoint, { message, socket, head }).catch((error) => {
      log("debug", "upgrade failed", { error: String(error) });
      socket.destroy();
    });
  });
  limitHttp1(server, endpoint.overdue);
  return server;
}

const AMBIGUOUS = {
  ...errorResponse(badRequest("the request names two hosts, or another protocol than HTTP/1")),
  headers: ["connection", "close"],
};

/** True if a proxy before this server could have interpreted the request differently. */
function isAmbiguous({ httpVersionMajor, rawHeaders }: IncomingMessage): boolean {
  let hosts = 0;
  for (let i = 0; i < rawHeaders.length; i += 2) {
    if (rawHeaders[i].length === 4 && rawHeaders[i].toLowerCase() === "host") hosts++;
  }
  return httpVersionMajor !== 1 || hosts > 1;
}

async function serve(
  endpoint: Endpoint,
  message: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  if (isAmbiguous(message)) return write(endpoint, response, AMBIGUOUS);
  const { overdue, peers, pipeline } = endpoint;
  const peer = peers.of(message.socket as TLSSocket);
  const head = headOf(message, peer);
  const user = await pipeline.authenticate(head, peer);
  if (user === null) return write(endpoint, response, refusalOf(peer));
  if (pipeline.isForwarded(head.path) && hasBody(message)) {
    overdue.settled(message.socket);
    const answer = await pipeline.handle({ ...head, body: NO_BODY, upload: message, user });
    // The connection can't be reused if the body was not read completely.
    if (!message.readableEnded) response.setHeader("connection", "close");
    return write(endpoint, response, answer);
  }
  const body = await readBody(message);
  if (body === null) {
    // The rest of the body is not worth reading.
    response.setHeader("connection", "close");
    return write(endpoint, response, errorResponse(requestEntityTooLarge(BODY_LIMIT_BYTES)));
  }
  await write(endpoint, response, await pipeline.handle({ ...head, body, user }));
}

const BODY_OF_UPGRADE = errorResponse(
  badRequest("a request to upgrade the connection can't have a body"),
);

/**
 * Handles an upgrade request. If it is not upgraded, it gets a normal response, and the connection
 * is closed.
 */
async function serveUpgrade(endpoint: Endpoint, upgrade: Upgrade): Promise<void> {
  const { message, socket } = upgrade;
  const answer = await answerUpgrade(endpoint, upgrade);
  if (answer.upgraded !== undefined) return;
  const messages = webSocket.messagesOf(upgrade, answer);
  if (messages !== null) return await webSocket.sendMessages(endpoint, upgrade, messages);
  const response = new ServerResponse(message);
  response.shouldKeepAlive = false;
  response.assignSocket(socket as Socket);
  response.on("finish", () => void socket.end());
  await write(endpoint, response, answer);
}

async function answerUpgrade(
  { peers, pipeline }: Endpoint,
  upgrade: Upgrade,
): Promise<ApiResponse> {
  const { message } = upgrade;
  if (isAmbiguous(message)) return AMBIGUOUS;
  const peer = peers.of(message.socket as TLSSocket);
  const head = headOf(message, peer);
  const user = await pipeline.authenticate(head, peer);
  if (user === null) return refusalOf(peer);
  if (hasBody(message)) return BODY_OF_UPGRADE;
  return await pipeline.handle({ ...head, body: NO_BODY, upgrade, user });
}

function refusalOf({ refusal }: Peer): ApiResponse {
  return errorResponse(unauthorized(refusal));
}

function headOf(message: IncomingMessage, peer: Peer) {
  const url = message.url ?? "/";
  const mark = url.indexOf("?");
  return {
    method: message.method ?? "GET",
    path: mark < 0 ? url : url.slice(0, mark),
    query: mark < 0 ? "" : url.slice(mark + 1),
    header: (name: string) => message.headers[name] as string | undefined,
    fields: () => message.rawHeaders,
    host: message.headers.host,
    remoteAddress: peer.address,
  };
}

const NO_BODY = new Uint8Array(0);

function hasBody({ headers }: IncomingMessage): boolean {
  return headers["transfer-encoding"] !== undefined || Number(headers["content-length"] ?? 0) > 0;
}

/**
 * Uses events instead of an iterator, which would take as long as parsing the body's JSON.
 * @returns null if the body exceeds the maximum size of an object
 * Errors: rejects if the connection ends before the body.
 */
function readBody(message: IncomingMessage): Uint8Array | Promise<Uint8Array | null> {
  if (message.method === "GET" || message.method === "HEAD") return NO_BODY;
  return new Promise((resolve, reject) => {
    const closed = () => {
      // Making an error for each good request would cost more than reading it.
      if (message.readableEnded) return;
      reject(new Error("the connection ended within a request's body"));
    };
    if (message.destroyed) return closed();
    const chunks: Uint8Array[] = [];
    let size = 0;
    message.on("data", (chunk: Uint8Array) => {
      size += chunk.length;
      if (size <= BODY_LIMIT_BYTES) return void chunks.push(chunk);
      message.pause();
      resolve(null);
    });
    message.on("end", () => resolve(joinBytes(chunks, size)));
    message.on("error", reject);
    message.on("close", closed);
  });
}

const NO_CONTENT = 204;
/**
 * Up to this length, a body is sent as text together with the head, in one call instead of several.
 */
const TEXT_BYTES = 16 * 1024;

async function write(
  endpoint: Endpoint,
  response: ServerResponse,
  answer: ApiResponse,
): Promise<void> {
  const { status, body } = answer;
  const headers = headersOf(answer);
  if (body.kind === "bytes") {
    const { bytes } = body;
    const length = status === NO_CONTENT ? [] : ["content-length", String(bytes.length)];
    response.writeHead(status, [...headers, ...length]);
    // Deno writes non-ASCII characters of a Latin-1 text as UTF-8, with two bytes each.
    if (bytes.length > TEXT_BYTES || !isAscii(bytes)) response.end(bytes);
    else response.end(Buffer.prototype.latin1Slice.call(bytes), "latin1");
    return;
  }
  response.statusCode = status;
  for (let i = 0; i < headers.length; i += 2) response.appendHeader(headers[i], headers[i + 1]);
  if (body.kind === "chunks") await writeChunks(response, body);
  else await pipe(endpoint, response, body.stream);
}

/** If the body fits into one slab, its length is sent first. */
async function writeChunks(
  response: ServerResponse,
  body: Chunks,
): Promise<void> {
  const slabs = slabsOf(body);
  let slab = await slabs.next();
  let following = await slabs.next();
  if (following.done && !slab.done) response.setHeader("content-length", slab.value.length);
  while (!slab.done) {
    if (response.destroyed) return void await slabs.return(undefined);
    if (!response.write(slab.value)) await drained(response);
    slab = following;
    if (!slab.done) following = await slabs.next();
  }
  response.end();
}

async function pipe(
  endpoint: Endpoint,
  response: ServerResponse,
  stream: ByteStream,
): Promise<void> {
  endpoint.streams.add(stream);
  response.on("close", () => stream.close());
  try {
    response.flushHeaders();
    for await (const bytes of stream) {
      if (response.destroyed) break;
      if (!response.write(bytes)) await drained(response);
    }
    response.end();
  } finally {
    endpoint.streams.delete(stream);
    stream.close();
  }
}
