/**
 * Ends the HTTP/1.1 connections of a server that stops: idle ones immediately, others once their
 * response is sent. Without this a client does not learn the result of a write that was stored.
 */
import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { Socket } from "node:net";

/** @returns ends all connections, the last ones after `graceMillis` */
export function drainHttp1(server: Server): (graceMillis: number) => Promise<void> {
  /** Each connection's last response; null before the first request. */
  const connections = new Map<Socket, ServerResponse | null>();
  const drained = Promise.withResolvers<void>();
  let isClosing = false;
  server.on("connection", (socket: Socket) => {
    connections.set(socket, null);
    socket.on("close", () => {
      connections.delete(socket);
      if (isClosing && connections.size === 0) drained.resolve();
    });
  });
  server.on("request", ({ socket }: IncomingMessage, response: ServerResponse) => {
    connections.set(socket, response);
  });
  // An upgraded connection is closed by its new protocol.
  server.on("upgrade", ({ socket }: IncomingMessage) => connections.delete(socket));
  return async (graceMillis) => {
    isClosing = true;
    if (connections.size === 0) return;
    for (const [socket, response] of connections) {
      if (response === null || response.writableFinished) socket.destroy();
      else {
        response.shouldKeepAlive = false;
        // A watch has sent its head already, and its client may keep the connection.
        response.once("finish", () => socket.end(() => socket.destroy()));
      }
    }
    const timer = setTimeout(drained.resolve, graceMillis);
    await drained.promise;
    clearTimeout(timer);
    for (const socket of connections.keys()) socket.destroy();
  };
}
