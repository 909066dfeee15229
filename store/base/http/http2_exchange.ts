/** A plain HTTP request on an HTTP/2 stream. */
import type { PeerIdentity } from "../http2/socket.ts";
import type { Http2Stream } from "../http2/stream.ts";
import { type HttpExchange, ignore } from "./exchange.ts";

const encoder = new TextEncoder();

export class Http2Exchange implements HttpExchange {
  readonly path: string;
  readonly query: URLSearchParams;
  readonly peer: PeerIdentity;
  onData: (bytes: Uint8Array) => void = ignore;
  onEnd: () => void = ignore;
  onLost: () => void = ignore;
  onDrain: () => void = ignore;
  readonly #stream: Http2Stream;
  readonly #headers: string[] = [];

  constructor(stream: Http2Stream, peer: PeerIdentity) {
    const [path, query = ""] = stream.path.split("?", 2);
    this.#stream = stream;
    this.path = path;
    this.query = new URLSearchParams(query);
    this.peer = peer;
    stream.onData = (bytes) => this.onData(bytes);
    stream.onEnd = () => this.onEnd();
    stream.onReset = () => this.onLost();
    stream.onDrain = () => this.onDrain();
  }

  get method(): string {
    return this.#stream.method;
  }

  header(name: string): string | undefined {
    const { headers } = this.#stream;
    return name === "host" ? headers.authority : headers.get(name);
  }

  addHeaders(fields: readonly string[]): void {
    this.#headers.push(...fields);
  }

  answer(status: number, contentType: string, body: string | Uint8Array): void {
    const bytes = typeof body === "string" ? encoder.encode(body) : body;
    const isBare = this.method === "HEAD" || bytes.length === 0;
    const fields = ["content-type", contentType, "content-length", String(bytes.length)];
    this.#stream.respond(status, [...this.#headers, ...fields], isBare);
    if (!isBare) this.#stream.end(bytes);
  }

  begin(status: number, contentType: string): void {
    this.#stream.respond(status, [...this.#headers, "content-type", contentType]);
  }

  write(bytes: Uint8Array): boolean {
    return this.#stream.write(bytes);
  }

  end(): void {
    this.#stream.end();
  }
}
