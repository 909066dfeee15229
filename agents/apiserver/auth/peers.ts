/**
 * The peer of a TLS connection: the subject of its verified client certificate.
 * Source: apiserver's authentication/request/x509 (v1.36).
 */
import { X509Certificate } from "node:crypto";
import type { TLSSocket } from "node:tls";
import type { PeerStream } from "../../../store/wire/http2/peer_stream.ts";
import { type PeerIdentity, tlsPeer } from "../../../store/wire/http2/socket.ts";
import type { UserInfo } from "../../api/meta.ts";
import type { Clock, Log } from "../interfaces.ts";
import { userOfPeer } from "./authenticate.ts";
import { certificateProblem, isVersion1, VERSION_1_PROBLEM } from "./certificates.ts";

/** The client of a connection. */
export interface Peer {
  /** The user of its certificate; null = none. */
  readonly user: UserInfo | null;
  /** When that certificate expires, milliseconds since 1970. */
  readonly expiresAtMillis?: number;
  /** True if it sent a certificate that did not verify. */
  readonly isUnverified: boolean;
  /** Message of a 401; absent = "Unauthorized". */
  readonly refusal?: string;
  /** Without the port. */
  readonly address: string;
}

/** An HTTP/1.1 connection of this thread or of a socket thread, or an HTTP/2 client's identity. */
type Connection = TLSSocket | PeerStream | PeerIdentity;

function identityOf(connection: Connection): PeerIdentity {
  if ("commonName" in connection) return connection;
  return "peer" in connection ? connection.peer : tlsPeer(connection);
}

/** Caches the client of each connection: it never changes, and determining it is slow. */
export class Peers {
  readonly #known = new WeakMap<Connection, Peer>();
  readonly #authority: () => string;
  readonly #clock: Clock;
  readonly #log: Log;

  /** @param authority PEM of the CAs of client certificates */
  constructor(
    authority: () => string,
    { clock, log }: { readonly clock: Clock; readonly log: Log },
  ) {
    this.#authority = authority;
    this.#clock = clock;
    this.#log = log;
  }

  of(connection: Connection): Peer {
    const known = this.#known.get(connection);
    if (known !== undefined) return known;
    const identity = identityOf(connection);
    const { certificate } = identity;
    const peer = {
      user: userOfPeer(identity),
      ...(certificate === null
        ? {}
        : { expiresAtMillis: Date.parse(new X509Certificate(certificate).validTo) }),
      isUnverified: identity.unverified !== null,
      ...(identity.unverified !== null && isVersion1(identity.unverified)
        ? { refusal: `Unauthorized: ${VERSION_1_PROBLEM}` }
        : {}),
      address: identity.address.replace(/:\d+$/, ""),
    };
    this.#known.set(connection, peer);
    if (identity.unverified !== null) void this.#notify(identity.unverified, peer.address);
    return peer;
  }

  /** Logs once per connection, so that a client that retries does not fill the log. */
  async #notify(certificate: Uint8Array, address: string): Promise<void> {
    const problem = await certificateProblem(
      certificate,
      this.#authority(),
      this.#clock.nowMillis(),
    );
    this.#log("warn", "client certificate rejected", { address, ...problem });
  }
}
