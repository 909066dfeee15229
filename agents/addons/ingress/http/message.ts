/**
 * Parses and formats the heads of HTTP/1.1 messages. Rejects ambiguous ones, which would allow
 * request smuggling.
 * Source: RFC 9112 sections 3 to 6.
 */
import type { Buffer } from "node:buffer";
import { BodyReader } from "../../../../store/base/http/http1_request.ts";
import type { RequestHead, ResponseHead } from "./exchange.ts";

/** A head, and where its body ends. */
export interface ParsedRequest {
  readonly head: RequestHead;
  /** True if the connection can be reused for another request. */
  readonly keepsOpen: boolean;
  /** True if the client supports chunked bodies. */
  readonly isCurrent: boolean;
  readonly expectsContinue: boolean;
  readonly bodyLength: number | "chunked";
}

export interface ParsedResponse {
  readonly head: ResponseHead;
  readonly keepsOpen: boolean;
  /** Infinity = until the connection ends. */
  readonly bodyLength: number | "chunked";
}

const REQUEST_LINE =
  /^([!#$%&'*+\-.^_`|~0-9A-Za-z]+) (\/[\x21-\x7e\x80-\xff]*|\*|https?:\/\/[\x21-\x7e\x80-\xff]+) HTTP\/1\.([01])$/;
const STATUS_LINE = /^HTTP\/1\.([01]) ([1-5]\d\d)(?: |$)/;
const NAME = /^[!#$%&'*+\-.^_`|~0-9A-Za-z]+$/;
// deno-lint-ignore no-control-regex
const CONTROL = /[\x00-\x08\x0a-\x1f\x7f]/;
const AUTHORITY = /^(\[[0-9A-Fa-f:.]+\]|[!$&'()*+,;=\-._~%0-9A-Za-z\x80-\xff]*)(:\d{0,5})?$/;
const OUTER_SPACE = /^[ \t]+|[ \t]+$/g;

interface Framing {
  readonly contentLength: string | null;
  readonly transferEncoding: string | null;
  readonly connection: string;
}

/** True if a value is valid in a header. */
export function isFieldValue(value: string): boolean {
  return !CONTROL.test(value);
}

export function isToken(text: string): boolean {
  return NAME.test(text);
}

/** True if text is a valid host, with or without a port. */
export function isAuthority(text: string): boolean {
  return AUTHORITY.test(text);
}

/** @param text up to the blank line, without it. @returns null for what is no request */
export function parseRequest(text: string): ParsedRequest | null {
  const end = text.indexOf("\r\n");
  const line = REQUEST_LINE.exec(end < 0 ? text : text.slice(0, end));
  if (line === null) return null;
  const fields = parseFields(text, end);
  if (fields === null) return null;
  const isCurrent = line[3] === "1";
  const hosts = valuesOf(fields, "host");
  if (hosts.length > 1 || (isCurrent && hosts.length === 0)) return null;
  const framing = framingOf(fields);
  if (framing === null) return null;
  const bodyLength = requestLength(framing, isCurrent);
  if (bodyLength === null) return null;
  const place = placeOf(line[2], hosts[0] ?? "");
  if (place === null) return null;
  const options = framing.connection;
  const isUpgrade = isCurrent && bodyLength === 0 && hasOption(options, "upgrade");
  const upgrade = isUpgrade ? valuesOf(fields, "upgrade").join() : "";
  const head = {
    method: line[1],
    ...place,
    fields: withoutHost(fields),
    bodyBytes: bodyLength === "chunked" ? -1 : bodyLength,
    // HTTP/2 begins without it today, and would be a connection of the client and the backend alone.
    upgrade: /^h2c\b/i.test(upgrade) ? "" : upgrade,
  };
  return {
    head,
    isCurrent,
    keepsOpen: isCurrent ? !hasOption(options, "close") : hasOption(options, "keep-alive"),
    expectsContinue: valuesOf(fields, "expect").some((one) => one.toLowerCase() === "100-continue"),
    bodyLength,
  };
}

/** @param method of the request. @returns null for a malformed response */
export function parseResponse(text: string, method: string): ParsedResponse | null {
  const end = text.indexOf("\r\n");
  const line = STATUS_LINE.exec(end < 0 ? text : text.slice(0, end));
  if (line === null) return null;
  const fields = parseFields(text, end);
  const framing = fields === null ? null : framingOf(fields);
  if (fields === null || framing === null) return null;
  const status = Number(line[2]);
  const isBare = method === "HEAD" || status < 200 || status === 204 || status === 304;
  const bodyLength = isBare ? 0 : responseLength(framing);
  if (bodyLength === null) return null;
  const { connection } = framing;
  const isOpen = line[1] === "1"
    ? !hasOption(connection, "close")
    : hasOption(connection, "keep-alive");
  const isKnown = typeof bodyLength === "number" && Number.isFinite(bodyLength);
  return {
    head: { status, fields, bodyBytes: isKnown ? bodyLength : -1 },
    keepsOpen: isOpen && bodyLength !== Infinity,
    bodyLength,
  };
}

const LINE_FEED = 10;
const CARRIAGE_RETURN = 13;
export const BLANK_LINE_BYTES = 4;

/** @returns the offset of the blank line after a header, -1 if it has not arrived */
export function findBlankLine(bytes: Uint8Array): number {
  for (let at = BLANK_LINE_BYTES - 1; at < bytes.length;) {
    const byte = bytes[at];
    // No blank line has this byte, so none ends at one of the next three.
    if (byte !== LINE_FEED && byte !== CARRIAGE_RETURN) at += BLANK_LINE_BYTES;
    else if (
      byte === LINE_FEED && bytes[at - 1] === CARRIAGE_RETURN &&
      bytes[at - 2] === LINE_FEED && bytes[at - 3] === CARRIAGE_RETURN
    ) return at - 3;
    else at++;
  }
  return -1;
}

/** A backend's head, up to its blank line, and how many bytes it has with it. */
export interface FoundHead {
  readonly text: string;
  readonly bytes: number;
}

/**
 * Backends may end lines with LF alone, as nginx, Go and browsers accept it.
 * Source: RFC 9112 section 2.2.
 * @returns null if the blank line has not arrived
 */
export function findResponseHead(bytes: Buffer): FoundHead | null {
  let hasBareFeeds = false;
  for (let at = bytes.indexOf(LINE_FEED); at >= 0; at = bytes.indexOf(LINE_FEED, at + 1)) {
    const isBare = bytes[at - 1] !== CARRIAGE_RETURN;
    hasBareFeeds ||= isBare;
    const next = bytes[at + 1] === CARRIAGE_RETURN ? at + 2 : at + 1;
    if (bytes[next] !== LINE_FEED) continue;
    hasBareFeeds ||= next === at + 1;
    const text = bytes.toString("latin1", 0, isBare ? at : at - 1);
    return { text: hasBareFeeds ? text.replace(/\r?\n/g, "\r\n") : text, bytes: next + 1 };
  }
  return null;
}

export function bodyReader(length: number | "chunked"): BodyReader {
  return new BodyReader(length);
}

function parseFields(text: string, lineEnd: number): string[] | null {
  const fields: string[] = [];
  for (let at = lineEnd; at >= 0;) {
    const start = at + 2;
    at = text.indexOf("\r\n", start);
    const line = at < 0 ? text.slice(start) : text.slice(start, at);
    const colon = line.indexOf(":");
    if (colon < 1 || CONTROL.test(line)) return null;
    const name = line.slice(0, colon);
    if (!NAME.test(name)) return null;
    const value = line.charCodeAt(colon + 1) === 0x20
      ? line.slice(colon + 2)
      : line.slice(colon + 1);
    fields.push(name.toLowerCase(), trim(value));
  }
  return fields;
}

function trim(value: string): string {
  const isSpace = (code: number) => code === 0x20 || code === 0x09;
  const isPadded = isSpace(value.charCodeAt(0)) || isSpace(value.charCodeAt(value.length - 1));
  return isPadded ? value.replace(OUTER_SPACE, "") : value;
}

function valuesOf(fields: readonly string[], name: string): string[] {
  const values: string[] = [];
  for (let i = 0; i < fields.length; i += 2) if (fields[i] === name) values.push(fields[i + 1]);
  return values;
}

function withoutHost(fields: string[]): string[] {
  const at = fields.findIndex((field, i) => i % 2 === 0 && field === "host");
  if (at >= 0) fields.splice(at, 2);
  return fields;
}

/** @returns null where lengths contradict each other */
function framingOf(fields: readonly string[]): Framing | null {
  let contentLength: string | null = null;
  let transferEncoding: string | null = null;
  let connection = "";
  for (let i = 0; i < fields.length; i += 2) {
    const value = fields[i + 1];
    if (fields[i] === "content-length") {
      if (contentLength !== null || !/^\d{1,15}$/.test(value)) return null;
      contentLength = value;
    } else if (fields[i] === "transfer-encoding") {
      if (transferEncoding !== null) return null;
      transferEncoding = value.toLowerCase();
    } else if (fields[i] === "connection") {
      connection += `,${value.toLowerCase()}`;
    }
  }
  if (contentLength !== null && transferEncoding !== null) return null;
  return { contentLength, transferEncoding, connection };
}

function requestLength(
  { contentLength, transferEncoding }: Framing,
  isCurrent: boolean,
): number | "chunked" | null {
  if (transferEncoding !== null) {
    return transferEncoding === "chunked" && isCurrent ? "chunked" : null;
  }
  return contentLength === null ? 0 : Number(contentLength);
}

function responseLength({ contentLength, transferEncoding }: Framing): number | "chunked" | null {
  if (transferEncoding !== null) return transferEncoding === "chunked" ? "chunked" : null;
  return contentLength === null ? Infinity : Number(contentLength);
}

/** @param options values of `connection`, joined with commas, in lower case */
export function hasOption(options: string, option: string): boolean {
  return options !== "" && options.split(",").some((one) => one.trim() === option);
}

/** If the target is a complete URL, its host overrides the Host field. */
function placeOf(
  target: string,
  host: string,
): { readonly target: string; readonly authority: string } | null {
  const whole = /^https?:\/\/([^/?#]+)(.*)$/.exec(target);
  const authority = whole === null ? host : whole[1];
  if (!isAuthority(authority)) return null;
  if (whole === null) return { target, authority };
  const rest = whole[2];
  return { target: rest.startsWith("/") ? rest : `/${rest}`, authority };
}

const REASONS = new Map<number, string>([
  [101, "Switching Protocols"],
  [200, "OK"],
  [201, "Created"],
  [202, "Accepted"],
  [204, "No Content"],
  [206, "Partial Content"],
  [301, "Moved Permanently"],
  [302, "Found"],
  [303, "See Other"],
  [304, "Not Modified"],
  [307, "Temporary Redirect"],
  [308, "Permanent Redirect"],
  [400, "Bad Request"],
  [401, "Unauthorized"],
  [403, "Forbidden"],
  [404, "Not Found"],
  [405, "Method Not Allowed"],
  [408, "Request Timeout"],
  [409, "Conflict"],
  [413, "Content Too Large"],
  [421, "Misdirected Request"],
  [429, "Too Many Requests"],
  [431, "Request Header Fields Too Large"],
  [500, "Internal Server Error"],
  [501, "Not Implemented"],
  [502, "Bad Gateway"],
  [503, "Service Unavailable"],
  [504, "Gateway Timeout"],
]);

/** @returns the reason phrase, "" for a status without one */
export function reasonOf(status: number): string {
  return REASONS.get(status) ?? "";
}

/** @param first request or status line. @returns the head with its blank line */
export function formatHead(first: string, fields: readonly string[]): string {
  let text = `${first}\r\n`;
  for (let i = 0; i < fields.length; i += 2) text += `${fields[i]}: ${fields[i + 1]}\r\n`;
  return `${text}\r\n`;
}
