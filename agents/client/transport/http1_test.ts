/** Tests of a server that reads a request on a reused connection, and closes it without a response. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { Poster } from "../../apiserver/outgoing/post.ts";
import { Http1Transport } from "./http1.ts";

interface Sender {
  readonly send: () => Promise<unknown>;
  readonly close: () => void;
}

/** @returns the outcome of the second request, and how often it has arrived */
async function loseSecond(open: (server: string) => Sender, isQueued = false): Promise<string> {
  const sockets: unknown[] = [];
  const server = createServer((request, response) =>
    request.resume().on(
      "end",
      () => sockets.push(request.socket) === 2 ? request.socket.destroy() : response.end("{}"),
    )
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { send, close } = open(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  try {
    const first = send();
    // The connection returns to its pool in the turn after the response.
    if (!isQueued) await first.then(() => new Promise((resolve) => setTimeout(resolve)));
    const [, { status }] = await Promise.allSettled([first, send()]);
    assert(sockets[0] === sockets[1], "the connection is reused");
    return `${status} after ${sockets.length - 1}`;
  } finally {
    close();
    server.closeAllConnections();
    server.close();
  }
}

Deno.test("HTTP/1.1: a write is sent once, and a read again, if a reused connection closes", async () => {
  const client = (method: string) => (server: string): Sender => {
    const transport = new Http1Transport({ server, maxConnections: 1 });
    return { send: () => transport.send({ method, path: "/" }), close: () => transport.close() };
  };
  for (const method of ["POST", "PUT", "PATCH", "DELETE"]) {
    assert.equal(await loseSecond(client(method)), "rejected after 1", method);
    assert.equal(await loseSecond(client(method), true), "rejected after 1", `queued ${method}`);
  }
  assert.equal(await loseSecond(client("GET")), "fulfilled after 2");
});

Deno.test("HTTP/1.1: a call of a webhook is sent again only if it has no side effects", async () => {
  const caller = (isRepeatable?: boolean) => (server: string): Sender => {
    const poster = new Poster(100);
    const { signal } = new AbortController();
    const post = { url: new URL(server), body: "{}", signal, isRepeatable };
    return { send: () => poster.send(post), close: () => poster.close() };
  };
  assert.equal(await loseSecond(caller()), "rejected after 1");
  assert.equal(await loseSecond(caller(true)), "fulfilled after 2");
});
