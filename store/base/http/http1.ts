/**
 * HTTP/1.1 on the port that also speaks gRPC, for health checks, metrics and the JSON gateway.
 * Requests are served in order, one at a time. Source: RFC 9112.
 */
import type { SocketUser } from "../http2/socket.ts";
import type { ByteSocket, PeerIdentity } from "../http2/socket.ts";
import { type HttpExchange, type HttpHandler, ignore } from "./exchange.ts";
import { parseHead, type RequestHead } from "./http1_request.ts";

const MAX_HEAD_BYTES = 16 * 1024;
/** Of pipelined requests, while one is being served. */
const MAX_WAITING_BYTES = 64 * 1024;
/** `write` returns false while more than this is queued for the client. */
const QUEUE_HIGH_BYTES = 64 * 1024;
const encoder = new TextEncoder();

const REASONS: Record<number, string> = {
  100: "Continue",
  101: "Switching Protocols",
  200: "OK",
  400: "Bad Request",
  401: "Unauthorized",
  403: "Forbidden",
  404: "Not Found",
  405: "Method Not Allowed",
  409: "Conflict",
  413: "Content Too Large",
  421: "Misdirected Request",
  429: "Too Many Requests",
  431: "Request Header Fields Too Large",
  499: "Client Closed Request",
  500: "Internal Server Error",
  501: "Not Implemented",
  503: "Service Unavailable",
  504: "Gateway Timeout",
};

/** Bytes on their way to one socket, which takes a piece after the other. */
class Outbox {
  queuedBytes = 0;
  /** Resolves when the socket has taken everything so far. */
  sent: Promise<void> = Promise.resolve();
  onEmpty: () => void = ignore;
  readonly #socket: ByteSocket;

  constructor(socket: ByteSocket) {
    this.#socket = socket;
  }

  send(bytes: Uint8Array<ArrayBuffer>): void {
    this.queuedBytes += bytes.length;
    this.sent = this.sent.then(async () => {
      try {
        await this.#socket.write(bytes);
      } catch {
        // The code that reads the connection reports its end.
      }
      this.queuedBytes -= bytes.length;
      if (this.queuedBytes === 0) this.onEmpty();
    });
  }
}

/** Serves one connection. */
export class Http1Connection implements SocketUser {
  readonly #socket: ByteSocket;
  readonly #out: Outbox;
  readonly #handler: HttpHandler;
  readonly #onRefused: (detail: string, address: string) => void;
  /** Read and not used yet. */
  #held: Uint8Array = new Uint8Array(0);
  #current: { readonly exchange: Http1Exchange; readonly head: RequestHead } | null = null;
  #isClosed = false;
  #isLast = false;
  readonly #closed = Promise.withResolvers<void>();
  /** Lets the socket read on. */
  #resume: () => void = ignore;
  hasRequest = false;

  /** @param onRefused called for each malformed request; for a log */
  constructor(
    socket: ByteSocket,
    handler: HttpHandler,
    onRefused: (detail: string, address: string) => void = () => {},
  ) {
    this.#socket = socket;
    this.#out = new Outbox(socket);
    this.#handler = handler;
    this.#onRefused = onRefused;
  }

  take(bytes: Uint8Array): void | Promise<void> {
    if (this.#isClosed) return;
    const joined = new Uint8Array(this.#held.length + bytes.length);
    joined.set(this.#held);
    joined.set(bytes, this.#held.length);
    this.#held = joined;
    this.#advance();
    if (this.#held.length <= MAX_WAITING_BYTES || this.#isClosed) return;
    return new Promise((resolve) => this.#resume = resolve);
  }

  ended(): void {
    if (this.#isClosed) return;
    // A client that has only finished sending still gets the complete responses.
    if (this.#current?.exchange.isOver === false) this.#socket.close();
    this.#current?.exchange.lose();
    this.#close();
  }

  finish(): Promise<void> {
    this.#isLast = true;
    const exchange = this.#current?.exchange;
    // A response that has begun is a stream without an end.
    if (exchange === undefined || exchange.hasBegun) this.ended();
    return this.#closed.promise;
  }

  /** Uses what is there: the rest of a body, then the next head, and so on. */
  #advance(): void {
    while (!this.#isClosed) {
      if (this.#current === null && !this.#begin()) return;
      const current = this.#current;
      if (current === null || current.head.body.isDone) return;
      const { exchange, head: { body } } = current;
      const used = body.take(this.#held, (bytes) => exchange.onData(bytes));
      this.#held = this.#held.slice(used);
      if (body.isMalformed) return this.#refuse(400, "malformed chunks");
      if (!body.isDone) return;
      this.#bodyEnded(exchange);
    }
  }

  /** @returns whether a request began */
  #begin(): boolean {
    const end = findBlankLine(this.#held);
    if (end < 0 || end > MAX_HEAD_BYTES) {
      if (this.#held.length > MAX_HEAD_BYTES) this.#refuse(431, "HTTP/1 head too long");
      return false;
    }
    const head = parseHead(new TextDecoder("latin1").decode(this.#held.subarray(0, end)));
    this.#held = this.#held.slice(end + 4);
    if (head === null) {
      this.#refuse(400, "no HTTP request");
      return false;
    }
    this.hasRequest = true;
    const exchange = new Http1Exchange(head, {
      peer: this.#socket.peer,
      out: this.#out,
      onResponded: () => this.#answered(),
    });
    this.#current = { exchange, head };
    if (head.fields.get("expect")?.toLowerCase() === "100-continue") {
      this.#out.send(encoder.encode("HTTP/1.1 100 Continue\r\n\r\n"));
    }
    this.#handler(exchange);
    if (head.body.isDone) this.#bodyEnded(exchange);
    return true;
  }

  #bodyEnded(exchange: Http1Exchange): void {
    if (exchange.isOver) this.#answered();
    else exchange.onEnd();
  }

  /** The next request can start once this one has been read and its response sent. */
  #answered(): void {
    const current = this.#current;
    if (current === null || !current.exchange.isOver) return;
    if (!current.exchange.keepsOpen || this.#isLast) return this.#close();
    if (!current.head.body.isDone) return;
    // Otherwise the responses to pipelined requests would pile up for a client that reads none.
    if (this.#out.queuedBytes > QUEUE_HIGH_BYTES) {
      return void this.#out.sent.then(() => this.#answered());
    }
    this.#current = null;
    queueMicrotask(() => {
      this.#advance();
      if (this.#held.length <= MAX_WAITING_BYTES) this.#resume();
    });
  }

  #refuse(status: number, detail: string): void {
    this.#onRefused(detail, this.#socket.peer.address);
    const exchange = this.#current?.exchange;
    const head = `HTTP/1.1 ${status} ${REASONS[status]}\r\nContent-Length: 0\r\n`;
    if (!exchange?.hasBegun) this.#out.send(encoder.encode(`${head}Connection: close\r\n\r\n`));
    exchange?.lose();
    this.#close();
  }

  #close(): void {
    this.#isClosed = true;
    this.#held = new Uint8Array(0);
    this.#resume();
    this.#closed.resolve(this.#out.sent.then(() => this.#socket.close()));
  }
}

function findBlankLine(bytes: Uint8Array): number {
  for (let at = bytes.indexOf(13); at >= 0; at = bytes.indexOf(13, at + 1)) {
    if (bytes[at + 1] === 10 && bytes[at + 2] === 13 && bytes[at + 3] === 10) return at;
  }
  return -1;
}

class Http1Exchange implements HttpExchange {
  readonly path: string;
  readonly query: URLSearchParams;
  /** True if another request may follow on this connection. */
  readonly keepsOpen: boolean;
  isOver = false;
  hasBegun = false;
  onData: (bytes: Uint8Array) => void = ignore;
  onEnd: () => void = ignore;
  onLost: () => void = ignore;
  onDrain: () => void = ignore;
  readonly peer: PeerIdentity;
  readonly #head: RequestHead;
  readonly #out: Outbox;
  readonly #onResponded: () => void;
  readonly #headers: string[] = [];

  constructor(
    head: RequestHead,
    parts: {
      readonly peer: PeerIdentity;
      readonly out: Outbox;
      readonly onResponded: () => void;
    },
  ) {
    const [path, query = ""] = head.target.split("?", 2);
    this.peer = parts.peer;
    this.#head = head;
    this.#out = parts.out;
    this.#onResponded = parts.onResponded;
    this.path = path;
    this.query = new URLSearchParams(query);
    this.keepsOpen = head.minor === 1 && !/\bclose\b/i.test(head.fields.get("connection") ?? "");
  }

  get method(): string {
    return this.#head.method;
  }

  header(name: string): string | undefined {
    return this.#head.fields.get(name);
  }

  addHeaders(fields: readonly string[]): void {
    this.#headers.push(...fields);
  }

  answer(status: number, contentType: string, body: string | Uint8Array): void {
    if (this.isOver) return;
    const bytes = typeof body === "string" ? encoder.encode(body) : body;
    const length = ["content-length", String(bytes.length)];
    const head = this.#encodeHead(status, ["content-type", contentType, ...length]);
    const whole = new Uint8Array(head.length + (this.method === "HEAD" ? 0 : bytes.length));
    whole.set(head);
    if (this.method !== "HEAD") whole.set(bytes, head.length);
    this.#finish(whole);
  }

  /** A client of HTTP/1.0 knows the end by the end of the connection. */
  begin(status: number, contentType: string): void {
    const framing = this.#head.minor === 1 ? ["transfer-encoding", "chunked"] : [];
    this.#out.send(this.#encodeHead(status, ["content-type", contentType, ...framing]));
  }

  write(bytes: Uint8Array): boolean {
    if (this.isOver) return false;
    if (bytes.length > 0) this.#out.send(this.#head.minor === 1 ? chunkOf(bytes) : bytes.slice());
    if (this.#out.queuedBytes <= QUEUE_HIGH_BYTES) return true;
    this.#out.onEmpty = () => {
      this.#out.onEmpty = ignore;
      this.onDrain();
    };
    return false;
  }

  end(): void {
    if (this.isOver) return;
    this.#finish(encoder.encode(this.#head.minor === 1 ? "0\r\n\r\n" : ""));
  }

  lose(): void {
    if (this.isOver) return;
    this.isOver = true;
    this.onLost();
  }

  #finish(bytes: Uint8Array<ArrayBuffer>): void {
    this.isOver = true;
    this.#out.send(bytes);
    this.#onResponded();
  }

  #encodeHead(status: number, fields: readonly string[]): Uint8Array<ArrayBuffer> {
    this.hasBegun = true;
    const all = [...this.#headers, ...fields, ...(this.keepsOpen ? [] : ["connection", "close"])];
    let text = `HTTP/1.1 ${status} ${REASONS[status] ?? "Unknown"}\r\n`;
    for (let i = 0; i < all.length; i += 2) text += `${all[i]}: ${all[i + 1]}\r\n`;
    return encoder.encode(`${text}\r\n`);
  }
}

function chunkOf(bytes: Uint8Array): Uint8Array<ArrayBuffer> {
  const size = encoder.encode(`${bytes.length.toString(16)}\r\n`);
  const chunk = new Uint8Array(size.length + bytes.length + 2);
  chunk.set(size);
  chunk.set(bytes, size.length);
  chunk.set([13, 10], size.length + bytes.length);
  return chunk;
}
