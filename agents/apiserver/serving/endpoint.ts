/** State that HTTP/1.1 and HTTP/2 share while they serve one address. */
import type { Duplex } from "node:stream";
import type { UserInfo } from "../../api/meta.ts";
import { ANONYMOUS } from "../auth/authorize.ts";
import type { Peers } from "../auth/peers.ts";
import type { Pipeline } from "../pipeline/pipeline.ts";
import type { Clock, Log } from "../interfaces.ts";
import type { ApiRequest, ByteStream } from "../requests/message.ts";
import type { Overdue } from "./overdue.ts";

export interface Endpoint {
  readonly pipeline: Pipeline;
  readonly peers: Peers;
  /** Streamed responses that are still being sent, to be closed with the listener. */
  readonly streams: Set<ByteStream>;
  /** Upgraded connections that report the listener's end to their clients, each with that report. */
  readonly sessions: Map<Duplex, () => void>;
  /** Clients that owe the rest of a request. */
  readonly overdue: Overdue;
  readonly clock: Clock;
  readonly log: Log;
}

/** A request that its listener completes after authentication. */
export type OpenRequest = { -readonly [Name in keyof ApiRequest]: ApiRequest[Name] };

/** True if a request has valid credentials. */
export function isKnown(user: UserInfo | null): boolean {
  return user !== null && user.name !== ANONYMOUS.name;
}
