/** TLS on a port shared with plain connections: hands a socket over when a ClientHello arrives. */
import type { Server } from "node:tls";
import { adapt } from "./peer_stream.ts";
import type { ByteSocket, SocketUser } from "./socket.ts";

/** First byte of a TLS connection: a record of a handshake. Source: RFC 8446 section 5.1. */
export const HANDSHAKE_RECORD = 0x16;

/**
 * Hands an accepted socket to a TLS server, as if that server had accepted it.
 * @returns the recipient of the socket's bytes, starting with those already read
 */
export function handToTls(socket: ByteSocket, server: Server): SocketUser {
  const user = adapt(socket);
  server.emit("connection", user.stream);
  return user;
}
