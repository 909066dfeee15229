/**
 * The HTTPS listener of a component other than the API server; returns the verified client of a
 * connection. Accepts clients without a certificate: health is public, and tokens are checked
 * later.
 * Source: apiserver's server/dynamiccertificates and authentication/request/x509 (v1.36).
 */
import { X509Certificate } from "node:crypto";
import type { IncomingMessage, ServerResponse } from "node:http";
import { createServer, type Server } from "node:https";
import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { HANDSHAKE_LIMIT, keepAccepting, limitPipelining } from "../../../store/node_server.ts";
import type { UserInfo } from "../../api/meta.ts";

export interface SecureOptions {
  readonly bind: string;
  /** 0 = any free port. */
  readonly port: number;
  /** PEM of the serving certificate. */
  readonly certificate: string;
  readonly key: string;
  /** PEM of the CA for client certificates. */
  readonly clientCa: string;
}

export interface SecureListener {
  readonly server: Server;
  readonly port: number;
  /**
   * Replaces the CA for client certificates, from the next connection on.
   * Errors: throws if it is not a certificate.
   */
  trust(clientCa: string): void;
  /**
   * Replaces the serving certificate, from the next connection on.
   * Errors: throws if a PEM can't be read.
   */
  present(pair: Pick<SecureOptions, "certificate" | "key">): void;
  /** Closes all connections. */
  close(): Promise<void>;
}

/** Errors: rejects if the port is not available or a PEM can't be read. */
export async function listenSecurely(
  options: SecureOptions,
  answer: (request: IncomingMessage, response: ServerResponse) => void,
): Promise<SecureListener> {
  let current: Pick<SecureOptions, "certificate" | "key" | "clientCa"> = options;
  const secure = ({ certificate, key, clientCa }: typeof current) => {
    // Without a CA, TLS would accept client certificates of every CA that the machine trusts.
    new X509Certificate(clientCa);
    return {
      cert: certificate,
      key,
      ca: clientCa,
      requestCert: true,
      // A client without a valid certificate is not disconnected, but anonymous: see `provenUser`.
      rejectUnauthorized: false,
    };
  };
  const server = createServer({ ...HANDSHAKE_LIMIT, ...secure(current) }, answer);
  limitPipelining(server);
  const change = (part: Partial<typeof current>) => {
    const next = { ...current, ...part };
    server.setSecureContext(secure(next));
    current = next;
  };
  const port = await new Promise<number>((resolve, reject) => {
    server.once("error", reject);
    server.listen(
      options.port,
      options.bind,
      () => resolve((server.address() as { port: number }).port),
    );
  });
  const stopResuming = keepAccepting(server);
  return {
    server,
    port,
    trust: (clientCa) => change({ clientCa }),
    present: ({ certificate, key }) => change({ certificate, key }),
    close: () =>
      new Promise((resolve) => {
        stopResuming();
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}

/** True if the client certificate of a connection could not be verified. */
export function isUnverified(connection: Socket): boolean {
  const { authorized, getPeerCertificate } = connection as TLSSocket;
  return !authorized && getPeerCertificate?.call(connection)?.subject !== undefined;
}

/** The user in a connection's verified client certificate; null without one. */
export function provenUser(connection: Socket): UserInfo | null {
  const socket = connection as TLSSocket;
  const { subject } = socket.getPeerCertificate?.() ?? {};
  const name = subject?.CN;
  // The subject counts only if the client has proven possession of the key.
  if (!socket.authorized || typeof name !== "string" || name === "") return null;
  return { name, groups: [subject.O ?? []].flat() };
}
