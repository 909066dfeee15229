/**
 * HEADERS blocks of requests, valid on any connection; the fields that all requests of a client
 * share are encoded once. Tokens are not added to the peer's HPACK table. Source: RFC 7541, RFC
 * 9113 section 8.3.1.
 */
import { OutputBuffer } from "../../../store/base/http2/frames.ts";
import { appendStateless, encodeStateless } from "../../../store/base/http2/hpack.ts";
import { DEFAULT_USER_AGENT, type TransportRequest } from "./transport.ts";

const MINIMAL = encodeStateless(["prefer", "return=minimal"]);

export class RequestHeads {
  readonly #prefix: string;
  readonly #pseudo: readonly string[];
  readonly #fixed: readonly string[];
  readonly #hasAccept: boolean;
  readonly #accepts = new Map<string, Uint8Array>();
  readonly #methods = new Map<string, Uint8Array>();
  readonly #types = new Map<string, Uint8Array>();
  readonly #scratch = new OutputBuffer(1024);
  #authorization: string | undefined;
  #shared: Uint8Array;

  /**
   * @param base the server's address; its path is the prefix of each request's path
   * @param headers additional fields of each request
   */
  constructor(
    base: URL,
    userAgent = DEFAULT_USER_AGENT,
    headers: readonly (readonly [string, string])[] = [],
  ) {
    this.#prefix = base.pathname.replace(/\/$/, "");
    this.#pseudo = [":scheme", "https", ":authority", base.host];
    this.#hasAccept = headers.some(([name]) => name === "accept");
    this.#fixed = ["user-agent", userAgent, ...headers.flat()];
    this.#shared = this.#encodeShared(undefined);
  }

  encode(
    request: TransportRequest,
    authorization: string | undefined,
  ): Uint8Array {
    const { method, path, body, mediaType = "application/json", accept, acceptsGzip } = request;
    if (authorization !== this.#authorization) {
      this.#shared = this.#encodeShared(authorization);
      this.#authorization = authorization;
    }
    const out = this.#scratch;
    out.length = 0;
    out.append(known(this.#methods, ":method", method));
    appendStateless(out, ":path", this.#prefix + path);
    out.append(this.#shared);
    if (!this.#hasAccept) out.append(known(this.#accepts, "accept", accept ?? "application/json"));
    if (acceptsGzip) appendStateless(out, "accept-encoding", "gzip");
    if (request.isResultUnread) out.append(MINIMAL);
    if (body !== undefined) out.append(known(this.#types, "content-type", mediaType));
    return out.copy();
  }

  #encodeShared(authorization: string | undefined): Uint8Array {
    return encodeStateless([
      ...this.#pseudo,
      ...this.#fixed,
      ...(authorization === undefined ? [] : ["authorization", authorization]),
    ]);
  }
}

function known(blocks: Map<string, Uint8Array>, name: string, value: string): Uint8Array {
  let block = blocks.get(value);
  if (block === undefined) blocks.set(value, block = encodeStateless([name, value]));
  return block;
}
