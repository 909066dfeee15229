/**
 * Selects the headers of a proxied request and of its response.
 * Source: net/http/httputil's ReverseProxy for hop-by-hop headers; apiserver's
 * endpoints/filters/authentication.go for the headers removed after authentication (v1.36).
 */
import type { IncomingMessage } from "node:http";
import type { ApiRequest } from "../requests/message.ts";

export type Headers = Record<string, string | string[]>;

/** Headers that only apply to one connection, or that authenticate the client to this server. */
const KEPT_BACK: ReadonlySet<string> = new Set([
  "authorization",
  "connection",
  "content-length",
  "host",
  "http2-settings",
  "keep-alive",
  "proxy-authenticate",
  "proxy-authorization",
  "proxy-connection",
  "te",
  "trailer",
  "transfer-encoding",
  "upgrade",
]);
const KEPT_BACK_PREFIXES = [":", "impersonate-", "x-remote-"];
/** The subprotocol with which browsers send a token for a WebSocket. */
const TOKEN_PROTOCOL = /(^|, *)base64url\.bearer\.authorization\.k8s\.io\.[^,]*/g;
/** The client's headers that are forwarded if the complete list is not available. */
const COMMON = ["accept", "content-type", "if-match", "if-none-match", "user-agent"] as const;
/** Response headers that only apply to the connection. */
const HOP_HEADERS: ReadonlySet<string> = new Set([
  "connection",
  "keep-alive",
  "proxy-authenticate",
  "proxy-connection",
  "te",
  "trailer",
  "transfer-encoding",
  "upgrade",
]);

/** The client's headers that are forwarded, by lower-case name. */
export function passedHeaders(request: Pick<ApiRequest, "header" | "fields">): Headers {
  const passed: Headers = {};
  const fields = request.fields?.() ?? COMMON.flatMap((name) => [name, request.header(name) ?? ""]);
  const ofConnection = namesOf(request.header("connection"));
  for (let i = 0; i < fields.length; i += 2) {
    const name = fields[i].toLowerCase();
    const isKept = KEPT_BACK.has(name) || KEPT_BACK_PREFIXES.some((head) => name.startsWith(head));
    if (isKept || ofConnection.includes(name)) continue;
    const value = name === "sec-websocket-protocol" ? withoutToken(fields[i + 1]) : fields[i + 1];
    if (value === "") continue;
    const before = passed[name];
    passed[name] = before === undefined
      ? value
      // HTTP/2 can split cookies into several headers.
      : name === "cookie"
      ? `${before}; ${value}`
      : [before, value].flat();
  }
  return passed;
}

function namesOf(header: string | undefined): readonly string[] {
  return (header ?? "").toLowerCase().split(/ *, */);
}

function withoutToken(protocols: string): string {
  return protocols.replace(TOKEN_PROTOCOL, "").replace(/^, */, "");
}

/**
 * Names and values of a forwarded response's headers, alternating; the content type is handled
 * separately.
 */
export function answeredHeaders(incoming: IncomingMessage): string[] {
  const headers: string[] = [];
  const ofConnection = namesOf(incoming.headers.connection);
  for (const [name, value] of Object.entries(incoming.headers)) {
    if (HOP_HEADERS.has(name) || ofConnection.includes(name)) continue;
    if (name === "content-type" || value === undefined) continue;
    for (const one of [value].flat()) headers.push(name, one);
  }
  return headers;
}
