/**
 * Encodes requests and decodes responses and watch events, for every transport. An error response
 * need not be a Status: proxies and load balancers send their own.
 */
import { gunzipSync } from "node:zlib";
import { parseExactJson } from "../../api/large_integers.ts";
import type { KubeObject, WatchEvent } from "../../api/meta.ts";
import { decodeObject, hasMagic } from "../../api/schema/protobuf.ts";
import { ApiError, serviceUnavailable, type Status, type StatusReason } from "../../api/status.ts";
import { joinBytes } from "../../../store/base/join_bytes.ts";
import { copyShortLived, shortLived } from "../../../store/base/short_lived.ts";
import { encodeUtf8Into } from "../../api/text/utf8.ts";
import { OversizedResponse } from "../list_pages.ts";
import type { TransportRequest } from "./transport.ts";

/** V8's longest string. */
const MAX_TEXT_BYTES = 2 ** 29 - 24;

const decoder = new TextDecoder();
/** A piece can start with U+FEFF in the middle of a string. */
const pieceDecoder = new TextDecoder("utf-8", { ignoreBOM: true });

export function encodeBody({ body }: TransportRequest): Uint8Array<ArrayBuffer> | undefined {
  if (body === undefined) return undefined;
  const text = JSON.stringify(body);
  return encodeUtf8Into(text, shortLived(text.length));
}

/** Decodes a body that arrives in pieces. */
export class BodyText {
  readonly #pieces: Uint8Array[] = [];

  /** @param bytes can be reused after the call */
  push(bytes: Uint8Array): void {
    this.#pieces.push(copyShortLived(bytes));
  }

  /** Like `parse`, for a response that must be an error. */
  failure(code: number): ApiError {
    const response = this.parse(code);
    return response instanceof ApiError ? response : unreadable(code, "");
  }

  /**
   * As `parseResponse`, with the response's `Content-Encoding` and `Retry-After`.
   * @param header finds a header field by its lower-case name
   */
  parse(code: number, header?: (name: string) => string | undefined): unknown | ApiError {
    let bytes: Uint8Array = joinBytes(this.#pieces);
    try {
      if (header?.("content-encoding") === "gzip") bytes = gunzipSync(bytes);
    } catch (error) {
      return unreadable(code, `its body is not gzip: ${(error as Error).message}`);
    }
    const value = parseResponse(code, bytes);
    const seconds = value instanceof ApiError ? header?.("retry-after") ?? "" : "";
    if (/^\d+$/.test(seconds)) {
      ((value as ApiError).status.details ??= {}).retryAfterSeconds ??= Number(seconds);
    }
    return value;
  }
}

/**
 * Splits the body of a watch into lines, and returns all complete lines of a piece as one batch.
 */
export class EventLines<T extends KubeObject> {
  /** The incomplete line. */
  #rest = "";
  /** The bytes after the last ASCII character. A streaming decoder would be much slower. */
  readonly #undecoded: Uint8Array[] = [];

  /**
   * @param bytes can be reused after the call
   * Errors: throws ApiError if a line is not JSON.
   */
  push(bytes: Uint8Array): WatchEvent<T>[] {
    const text = this.#decode(bytes);
    const events: WatchEvent<T>[] = [];
    let start = 0;
    for (let end; (end = text.indexOf("\n", start)) >= 0; start = end + 1) {
      const line = this.#rest + text.slice(start, end);
      this.#rest = "";
      if (line !== "") events.push(readEvent(line));
    }
    this.#rest += text.slice(start);
    return events;
  }

  #decode(bytes: Uint8Array): string {
    let end = bytes.length;
    while (end > 0 && bytes[end - 1] >= 0x80) end--;
    const whole = end === 0 ? [] : [...this.#undecoded.splice(0), bytes.subarray(0, end)];
    // The method `slice` of a Buffer does not copy.
    if (end < bytes.length) this.#undecoded.push(new Uint8Array(bytes.subarray(end)));
    return pieceDecoder.decode(joinBytes(whole));
  }
}

function readEvent<T extends KubeObject>(line: string): WatchEvent<T> {
  try {
    return JSON.parse(line);
  } catch {
    throw unreadable(200, "an event of the watch is not JSON");
  }
}

export function isSuccess(code: number): boolean {
  return code >= 200 && code < 300;
}

/** @returns the object in a response, the bytes of its protobuf, or the error that it reports */
function parseResponse(code: number, bytes: Uint8Array): unknown | ApiError {
  if (hasMagic(bytes)) {
    if (isSuccess(code)) return bytes;
    const read = decodeObject(bytes);
    return errorOf(code, read.kind === "ok" ? read.value : null, "");
  }
  if (bytes.length > MAX_TEXT_BYTES) return new OversizedResponse();
  // Complete texts are decoded directly, without the cost of a streaming decoder per response.
  const text = decoder.decode(bytes);
  try {
    const response = parseExactJson(text);
    return isSuccess(code) ? response : errorOf(code, response, text);
  } catch {
    return unreadable(code, text);
  }
}

function errorOf(code: number, status: Partial<Status> | null, text: string): ApiError {
  return status?.kind === "Status" ? new ApiError(status as Status) : unreadable(code, text);
}

const REASONS: Readonly<Record<number, StatusReason>> = {
  400: "BadRequest",
  401: "Unauthorized",
  403: "Forbidden",
  404: "NotFound",
  405: "MethodNotAllowed",
  406: "NotAcceptable",
  409: "Conflict",
  410: "Gone",
  413: "RequestEntityTooLarge",
  415: "UnsupportedMediaType",
  422: "Invalid",
  429: "TooManyRequests",
  503: "ServiceUnavailable",
  504: "Timeout",
};

/** A response without a Status, as from proxies, load balancers and health checks. */
export class UnreadableResponse extends ApiError {
  constructor(status: Status, readonly responseCode: number) {
    super(status);
  }
}

function unreadable(code: number, text: string): ApiError {
  const excerpt = text.slice(0, 200).trim();
  return new UnreadableResponse({
    kind: "Status",
    apiVersion: "v1",
    metadata: {},
    status: "Failure",
    message: `the server responded with code ${code}${excerpt === "" ? "" : `: ${excerpt}`}`,
    reason: REASONS[code] ?? "InternalError",
    code: code < 400 ? 500 : code,
  }, code);
}

/**
 * Error of a connection without a response.
 * @param server its URL, if the connection failed
 */
export function unreachable(error: unknown, server?: string): ApiError {
  if (error instanceof ApiError) return error;
  const reason = error instanceof Error ? error.message : String(error);
  return serviceUnavailable(
    server === undefined ? `no response: ${reason}` : `can't reach ${server}: ${reason}`,
  );
}
