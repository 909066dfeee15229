/**
 * PURE. Requests that a server has received, in a form to compare. Unlike `clean`, it keeps which
 * members exist, and distinguishes null, an empty list and an absent member: other programs do.
 */
import type { WebhookServer } from "../../fakes/webhook_server.ts";
import { cleanText } from "../essence.ts";
import type { Json } from "../peer.ts";
import type { Session } from "../session.ts";

export type Received = WebhookServer["seen"][number];

/** These depend on the HTTP version, or on the length of random values. */
const OF_TRANSPORT = ["accept-encoding", "connection", "content-length", "transfer-encoding"];
/** Each cluster chooses their values. */
const CHOSEN = new Set(["resourceVersion", "exp", "iat", "nbf", "warnafter"]);

/** A word that identifies the cluster to a server which both call. It is not compared. */
export function sideOf({ peer }: Session): string {
  return `side-${peer.name}`;
}

/** Records a step with all members of a value. */
export function noteExactly(session: Session, label: string, value: Json): void {
  session.steps.push({ label, value: exact(value) });
}

/** The method, URL, headers and body. */
export function wholeRequest({ document, headers, method, path }: Received): Json {
  const kept = Object.entries(headers).filter(([name]) => !OF_TRANSPORT.includes(name));
  return { method, ...urlOf(path), headers: Object.fromEntries(kept), body: document };
}

/** The order of parameters and the choice of escapes mean nothing to a server. */
export function urlOf(target: string): { readonly path: string; readonly query: Json } {
  const { pathname, searchParams } = new URL(target, "https://server");
  return { path: decodeURIComponent(pathname), query: Object.fromEntries(searchParams) };
}

function exact(value: Json): Json {
  if (value === null) return "NULL";
  if (typeof value === "string") {
    return cleanText(value).replace(/side-(kubernetes|balsa)/g, "SIDE")
      .replace(/(?<=(127\.0\.0\.1|localhost|\.svc):)\d+/g, "PORT");
  }
  if (typeof value !== "object") return value;
  if (Array.isArray(value)) return value.length === 0 ? "EMPTY LIST" : value.map(exact);
  const members = Object.entries(value).map(([name, member]) => [
    cleanText(name),
    CHOSEN.has(name) && member ? "SET" : exact(member),
  ]);
  return Object.fromEntries(members);
}
