/**
 * HTTP/2 streams to ApiRequests and back. Never holds a body beyond the limit, or writes to a
 * stream whose queue is full.
 */
import { Readable } from "node:stream";
import { encodeResponseHead, type Http2Stream } from "../../../store/wire/http2/stream.ts";
import { requestEntityTooLarge, unauthorized } from "../../api/status.ts";
import { joinBytes } from "../../api/text/join_bytes.ts";
import type { Peer } from "../auth/peers.ts";
import { BODY_LIMIT_BYTES } from "../body_limit.ts";
import { BODY_MILLIS } from "./overdue.ts";
import { type Chunks, slabsOf } from "../requests/slabs.ts";
import {
  type ApiResponse,
  type ByteStream,
  errorResponse,
  headersOf,
} from "../requests/message.ts";
import { TimeSlice } from "../time_slice.ts";
import type { Endpoint } from "./endpoint.ts";

/**
 * Serves one stream; returns after its callbacks are set. They are declared before they are
 * assigned: V8 allocates a function that is written into an assignment to a property in its old
 * generation, where it keeps the whole request alive until the next full garbage collection.
 */
export function serveStream(endpoint: Endpoint, stream: Http2Stream, peer: Peer): void {
  if (!stream.remoteClosed) return receiveBody(endpoint, stream, peer);
  const onEnd = () => void answer(endpoint, stream, { peer, body: NO_BODY });
  stream.onEnd = onEnd;
}

function receiveBody(endpoint: Endpoint, stream: Http2Stream, peer: Peer): void {
  const { overdue, pipeline } = endpoint;
  const onReset = () => overdue.settled(stream);
  overdue.expect(stream, BODY_MILLIS, () => stream.reset());
  stream.onReset = onReset;
  if (pipeline.isForwarded(pathOf(stream.path))) {
    return void answer(endpoint, stream, { peer, body: NO_BODY, upload: uploadOf(stream) });
  }
  const chunks: Uint8Array[] = [];
  let size = 0;
  const onData = (bytes: Uint8Array) => {
    size += bytes.length;
    if (size <= BODY_LIMIT_BYTES) chunks.push(bytes.slice());
    else chunks.length = 0;
  };
  const onEnd = () => {
    overdue.settled(stream);
    const body = size > BODY_LIMIT_BYTES ? null : joinBytes(chunks, size);
    void answer(endpoint, stream, { peer, body });
  };
  stream.onData = onData;
  stream.onEnd = onEnd;
}

const NO_BODY = new Uint8Array(0);

/** A request's body as a stream; a slow reader slows down the client by flow control. */
function uploadOf(stream: Http2Stream): Readable {
  let taken = 0;
  const credit = () => {
    if (taken > 0) stream.credit(taken);
    taken = 0;
  };
  const upload = new Readable({ read: credit });
  // Errors after the reader has finished are ignored.
  upload.on("error", () => {});
  stream.manualCredit = true;
  stream.onData = (bytes) => {
    taken += bytes.length;
    if (upload.push(bytes.slice())) credit();
  };
  stream.onEnd = () => void upload.push(null);
  const { onReset } = stream;
  stream.onReset = (code) => {
    onReset(code);
    upload.destroy(new Error("the client went away"));
  };
  return upload;
}

interface Received {
  readonly peer: Peer;
  /** Null if it exceeds the limit. */
  readonly body: Uint8Array | null;
  readonly upload?: Readable;
}

function pathOf(target: string): string {
  const mark = target.indexOf("?");
  return mark < 0 ? target : target.slice(0, mark);
}

async function answer(endpoint: Endpoint, stream: Http2Stream, received: Received): Promise<void> {
  const { peer, body, upload } = received;
  const { pipeline } = endpoint;
  const { headers } = stream;
  const path = pathOf(headers.path);
  const head = {
    method: headers.method,
    path,
    query: headers.path.slice(path.length + 1),
    header: (name: string) => headers.get(name),
    fields: () => headers.fields,
    host: headers.authority,
    remoteAddress: peer.address,
  };
  try {
    const pending = pipeline.authenticate(head, peer);
    const user = pending instanceof Promise ? await pending : pending;
    let response: ApiResponse;
    if (user === null) response = errorResponse(unauthorized(peer.refusal));
    else if (body === null) response = errorResponse(requestEntityTooLarge(BODY_LIMIT_BYTES));
    else if (upload === undefined) response = await pipeline.handle({ ...head, body, user });
    else {
      // Without a deadline from here on, because the user is authenticated.
      endpoint.overdue.settled(stream);
      response = await pipeline.handle({ ...head, body, upload, user });
    }
    if (response.body.kind !== "bytes" || head.method === "HEAD") {
      return await write(endpoint, stream, response);
    }
    stream.respondBlock(headOf(response, response.body.bytes.length));
    stream.end(response.body.bytes);
  } catch (error) {
    endpoint.log("debug", "response failed", { error: String(error) });
    stream.reset();
  }
}

const KNOWN_HEADS = 1024;
const STATUS_LIMIT = 1000;
/** Encoded heads without further headers, by length and status; similar objects have few lengths. */
const heads = new Map<number, { readonly contentType: string; readonly block: Uint8Array }>();

function headOf(response: ApiResponse, length: number): Uint8Array {
  const { status, contentType, headers } = response;
  const key = length * STATUS_LIMIT + status;
  const known = headers.length === 0 ? heads.get(key) : undefined;
  if (known?.contentType === contentType) return known.block;
  const fields = [...headersOf(response), "content-length", String(length)];
  const block = encodeResponseHead(status, fields);
  if (heads.size === KNOWN_HEADS) heads.clear();
  if (headers.length === 0) heads.set(key, { contentType, block });
  return block;
}

/** Sends a response whose length is not known, or only its head. */
async function write(
  endpoint: Endpoint,
  stream: Http2Stream,
  response: ApiResponse,
): Promise<void> {
  const { body } = response;
  const fields = headersOf(response);
  if (stream.method === "HEAD") {
    stream.respond(response.status, fields, true);
    if (body.kind === "stream") body.stream.close();
    return;
  }
  stream.respond(response.status, fields);
  if (body.kind === "stream") return await pipe(endpoint, stream, body.stream);
  if (body.kind === "chunks") await writeChunks(stream, body);
  stream.end();
}

async function writeChunks(stream: Http2Stream, body: Chunks): Promise<void> {
  // The connection has copied all bytes that are not in the stream's queue.
  const isSent = () => stream.queuedBytes === 0;
  for await (const slab of slabsOf(body, new TimeSlice(), isSent)) {
    if (!stream.write(slab)) await drained(stream);
    if (!stream.writable) return;
  }
}

function drained(stream: Http2Stream): Promise<void> {
  if (!stream.writable) return Promise.resolve();
  const { promise, resolve } = Promise.withResolvers<void>();
  const { onReset } = stream;
  const resetting: typeof onReset = (code) => {
    onReset(code);
    resolve();
  };
  const onDrain = () => {
    // Otherwise a long watch would add one callback after another.
    stream.onReset = onReset;
    resolve();
  };
  stream.onReset = resetting;
  stream.onDrain = onDrain;
  return promise;
}

async function pipe(endpoint: Endpoint, stream: Http2Stream, source: ByteStream): Promise<void> {
  endpoint.streams.add(source);
  const { onReset } = stream;
  stream.onReset = (code) => {
    onReset(code);
    source.close();
  };
  try {
    for await (const bytes of source) {
      if (!stream.writable) break;
      if (!stream.write(bytes)) await drained(stream);
    }
    if (stream.writable) stream.end();
  } finally {
    endpoint.streams.delete(source);
    source.close();
  }
}
