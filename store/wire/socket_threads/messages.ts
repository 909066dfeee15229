/** The messages between the main thread and a socket thread. Their ID is that of a connection. */
import { Buffer } from "node:buffer";
import { decodeJson, encodeJson } from "../../threads/channel.ts";
import type { PeerIdentity } from "../http2/socket.ts";

export const Message = {
  /** From the thread: it has loaded its modules. */
  ready: 0,
  /** To the thread: `TlsServerConfig` as JSON, for the connections that follow. */
  tls: 1,
  /** To the thread: the file descriptor of an accepted connection, as JSON. */
  adopt: 2,
  /** From the thread: the connection is established; its peer. */
  opened: 3,
  /** From the thread: a `SocketProblem` as JSON. */
  problem: 4,
  /** From the thread: the file descriptor is closed. */
  released: 5,
  /** Plain bytes of the connection. */
  data: 6,
  /** The receiver has consumed another CREDIT_BYTES. */
  credit: 7,
  /** From the thread: the client sends nothing more. */
  end: 8,
  /** To the thread: close the connection after its data. */
  close: 9,
} as const;

export type SocketProblem = readonly [detail: string, address?: string | null];

type EncodedPeer = Omit<PeerIdentity, "certificate" | "unverified"> & {
  readonly certificate: string | null;
  readonly unverified: string | null;
};

export function encodePeer(peer: PeerIdentity): Uint8Array {
  const text = (der: Uint8Array | null) => der && Buffer.from(der).toString("base64");
  const { certificate, unverified } = peer;
  return encodeJson({ ...peer, certificate: text(certificate), unverified: text(unverified) });
}

export function decodePeer(bytes: Uint8Array): PeerIdentity {
  const der = (text: string | null) =>
    text === null ? null : new Uint8Array(Buffer.from(text, "base64"));
  const peer = decodeJson<EncodedPeer>(bytes);
  return { ...peer, certificate: der(peer.certificate), unverified: der(peer.unverified) };
}
