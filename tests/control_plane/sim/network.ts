/**
 * The servers that the API server calls. Its HTTPS connections become streams in memory, so no
 * socket is opened, and a seed still gives one history.
 */
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { Duplex } from "node:stream";
import { type Clock, sleep } from "../../../agents/machine/clock.ts";
import { HttpsAgent } from "../../../store/base/tls/https_agent.ts";
import type { NotesApi } from "../scenarios/notes_api.ts";
import type { ServiceReference } from "../scenarios/obstacles.ts";

export const NOTES_SERVICE: ServiceReference = { namespace: "default", name: "notes" };
/** Accepts requests, and never responds. */
export const HANGING_SERVICE: ServiceReference = { namespace: "default", name: "hanging" };
/** A webhook that allows each object after the milliseconds in its `DELAY_ANNOTATION`. */
export const SLOW_SERVICE: ServiceReference = { namespace: "default", name: "slow" };
export const DELAY_ANNOTATION = "example.com/delay";

/** @returns a function that closes all connections and restores the real network */
export function simulateNetwork(notes: NotesApi, clock: Clock): () => void {
  const server = createServer((request, response) => {
    response.setHeader("connection", "close");
    if (request.headers.host?.startsWith(`${NOTES_SERVICE.name}.`)) notes.handle(request, response);
    if (request.headers.host?.startsWith(`${SLOW_SERVICE.name}.`)) admit(clock, request, response);
  });
  const connections: Duplex[] = [];
  const { createConnection } = HttpsAgent.prototype;
  const connect = () => {
    const near: Duplex = endOf(() => far);
    const far: Duplex = endOf(() => near);
    connections.push(near, far);
    server.emit("connection", far);
    return near;
  };
  Object.assign(HttpsAgent.prototype, { createConnection: connect });
  return () => {
    for (const connection of connections) connection.destroy();
    Object.assign(HttpsAgent.prototype, { createConnection });
  };
}

function admit(clock: Clock, incoming: IncomingMessage, outgoing: ServerResponse): void {
  let text = "";
  incoming.on("data", (chunk) => text += chunk).on("end", async () => {
    const { request: { object, uid }, ...type } = JSON.parse(text);
    await sleep(clock, Number(object.metadata.annotations?.[DELAY_ANNOTATION] ?? 0));
    outgoing.end(JSON.stringify({ ...type, response: { uid, allowed: true } }));
  });
}

function endOf(other: () => Duplex): Duplex {
  const send = (chunk: unknown, done: () => void) =>
    queueMicrotask(() => {
      other().push(chunk);
      done();
    });
  const stream = new Duplex({
    read: () => {},
    write: (chunk, _encoding, done) => send(chunk, done),
    final: (done) => send(null, done),
    destroy: (error, done) => send(null, () => done(error)),
  });
  return Object.assign(stream, { setTimeout: () => stream });
}
