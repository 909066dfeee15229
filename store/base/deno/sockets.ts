/** The private members of Deno's `node:net` and `node:tls` that servers use. */
import type { Server, Socket } from "node:net";

/** Connections that wait to be accepted; Node's default. */
const BACKLOG = 511;

interface Private {
  readonly _handle?: { listen?(backlog: number): number } | null;
  readonly _parent: Socket;
}

/** A server stops accepting, without an event, once accepting fails. @returns false if it is closed */
export function resumeAccepting(server: Server): boolean {
  const { _handle } = server as Server & Private;
  _handle?.listen?.(BACKLOG);
  return Boolean(_handle);
}

/** @returns the accepted socket that a TLS socket of a server wraps */
export function acceptedSocketOf(socket: Socket): Socket {
  return (socket as Socket & Private)._parent;
}

/** Closes the connections whose TLS handshake takes too long, which Deno only reports. */
export function closeSlowHandshakes(server: Server): void {
  server.on("tlsClientError", (error: Error, socket: Socket) => {
    if (error.message === "TLS handshake timeout") socket.destroy();
  });
}
