/** Tests of connections that arrive while a server starts. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect as connectTcp } from "node:net";
import { connect } from "node:tls";
import { CLIENT_PREFACE } from "../store/base/http2/frames.ts";
import { Http2Server } from "../store/base/http2/server.ts";
import { freePort } from "./free_port.ts";
import { untilPasses } from "./until.ts";
import { issueCertificate, makeAuthority } from "../agents/apiserver/auth/certificates.ts";
import { holdConnections } from "../store/base/held_connections.ts";

const HOST = "127.0.0.1";
const validity = { nowMillis: Date.now(), lifetimeMillis: 86_400_000 };
const ca = await makeAuthority({ commonName: "ca", ...validity });
const { certificate: cert, key } = await issueCertificate(ca, {
  ...{ subject: { commonName: "server" }, usage: "server", names: [HOST] },
  ...validity,
});

/** Resolves when the connection is accepted; its handshake is still open. */
function connectEarly(port: number) {
  return untilPasses(async () => {
    const socket = connect({ host: HOST, port, ca: ca.certificate, ALPNProtocols: ["h2"] });
    await once(socket, "connect");
    await new Promise((resolve) => setTimeout(resolve, 200));
    return socket;
  });
}

Deno.test("a held connection is served by the next listener", async () => {
  const port = freePort();
  using held = holdConnections(HOST, port);
  const socket = await connectEarly(port);
  // The server's first frame.
  const received = once(socket, "data");
  const server = new Http2Server({ now: () => performance.now(), onStream: () => {} });
  const address = { hostname: HOST, port, takeWaiting: held.take };
  await server.listenTls(address, { cert, key });
  await received;
  assert(socket.authorized);
  socket.destroy();
  await server.shutdown(0);
});

Deno.test("a held connection without TLS is served by the next listener", async () => {
  const port = freePort();
  using held = holdConnections(HOST, port);
  assert.equal(await held.bound, true);
  using second = holdConnections(HOST, port);
  assert.equal(await second.bound, false);
  const socket = connectTcp({ host: HOST, port });
  socket.write(CLIENT_PREFACE);
  await new Promise((resolve) => setTimeout(resolve, 200));
  const received = once(socket, "data");
  const server = new Http2Server({ now: () => performance.now(), onStream: () => {} });
  server.listenTcp({ hostname: HOST, port, takeWaiting: held.take });
  await received;
  assert.equal(server.connectionCount, 1);
  socket.destroy();
  await server.shutdown(0);
});

Deno.test("held connections are closed if the start fails", async () => {
  const port = freePort();
  const held = holdConnections(HOST, port);
  const failed = once(await connectEarly(port), "error");
  held[Symbol.dispose]();
  await failed;
  Deno.listen({ hostname: HOST, port }).close();
});
