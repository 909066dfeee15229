/** Tests that no kind of connection holds its thread. */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { get } from "node:http";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { Http1Client } from "../agents/addons/ingress/http/client_http1.ts";
import { listenSecurely } from "../agents/runtime/serving/listen.ts";
import { enablePacedReads, paceDatagrams } from "../store/base/deno/paced_reads.ts";
import { afterTurns, hasHeldSockets, useSliceClock } from "../store/base/deno/polling_turns.ts";
import { Http1Connection } from "../store/base/http/http1.ts";
import {
  type ByteSocket,
  plainPeer,
  socketOfConn,
  type SocketUser,
} from "../store/base/http2/socket.ts";
import { keepAccepting } from "../store/base/node_server.ts";
import { assertShares, connectedPair, HOST, writeAll } from "./fakes/busy_thread.ts";
import { pairFor } from "./fakes/ingress_world.ts";

const BODY = Buffer.alloc(4 * 1024 * 1024, "0123456");
const REQUEST = "GET / HTTP/1.1\r\nhost: a\r\n\r\n";
const REQUESTS = 1_000;
const ignore = () => {};
const turns = (count: number) => new Promise<void>((resolve) => afterTurns(count, resolve));
const discard = (conn: Deno.Conn) => void conn.readable.pipeTo(new WritableStream()).catch(ignore);
const withBody = (head: string) => Buffer.concat([Buffer.from(`${head}\r\n\r\n`), BODY]);

Deno.test("a plain socket shares the thread while it reads", async () => {
  using pair = await connectedPair();
  await assertShares(BODY.length, (report) => {
    socketOfConn(pair.far).start(({ length }) => report(length), ignore);
    return writeAll(pair.near, BODY);
  });
});

Deno.test("a plain socket shares the thread while it writes", async () => {
  using pair = await connectedPair();
  discard(pair.near);
  const socket = socketOfConn(pair.far);
  await assertShares(64, async (report) => {
    for (let i = 0; i < 64; i++, report(1)) await socket.write(BODY.subarray(0, 64 * 1024));
  });
});

async function withStream(act: (socket: Socket, client: Deno.Conn) => Promise<void>) {
  const server = createServer().listen(0, HOST);
  await once(server, "listening");
  const stop = keepAccepting(server);
  const accepted = once(server, "connection");
  using client = await Deno.connect({
    hostname: HOST,
    port: (server.address() as AddressInfo).port,
  });
  const [socket] = await accepted;
  await act(socket, client).finally(() => [stop(), socket.destroy(), server.close()]);
}

Deno.test("a TCP stream shares the thread, and loses nothing", () =>
  withStream(async (socket, client) => {
    const parts: Buffer[] = [];
    const ended = once(socket, "end");
    await assertShares(BODY.length, async (report) => {
      socket.on("data", (bytes: Buffer) => [parts.push(bytes), report(bytes.length)]);
      await writeAll(client, BODY);
      await client.closeWrite();
    });
    await ended;
    assert(BODY.equals(Buffer.concat(parts)));
  }));

for (const action of ["pause", "destroy"] as const) {
  Deno.test(`the next slice does not undo a ${action} of a TCP stream`, () =>
    withStream(async (socket, client) => {
      let nowMillis = 0;
      using _clock = { [Symbol.dispose]: useSliceClock(() => nowMillis += 1_000) };
      writeAll(client, BODY).catch(ignore);
      await new Promise((resolve) =>
        socket.on("data", () => hasHeldSockets() && resolve(socket[action]()))
      );
      await turns(2_000);
      assert(socket.readableLength <= 256 * 1024, `${socket.readableLength}`);
    }));
}

const UPLOADS = {
  "an upload": `content-length: ${BODY.length}`,
  "an upgraded connection": "connection: upgrade\r\nupgrade: websocket",
};

for (const [name, fields] of Object.entries(UPLOADS)) {
  Deno.test(`${name} over TLS shares the thread`, async () => {
    const { ca, ...pair } = await pairFor(HOST);
    const listener = await listenSecurely({ ...pair, clientCa: ca, bind: HOST, port: 0 }, ignore);
    await using stack = new AsyncDisposableStack();
    stack.defer(listener.close);
    using client = await Deno.connectTls({ hostname: HOST, port: listener.port, caCerts: [ca] });
    await assertShares(BODY.length, (report) => {
      const count = ({ length }: Buffer) => report(length);
      listener.server.on("request", (request) => request.on("data", count));
      listener.server.on("upgrade", (_, socket, head) => {
        stack.defer(() => void socket.destroy());
        count(head);
        socket.on("data", count).on("error", ignore);
      });
      return writeAll(client, withBody(`PUT / HTTP/1.1\r\nhost: a\r\n${fields}`));
    });
  });
}

Deno.test("a download from a backend shares the thread", async () => {
  enablePacedReads();
  using listener = Deno.listen({ hostname: HOST, port: 0 });
  const request = get({ host: HOST, port: listener.addr.port, agent: false }).on("error", ignore);
  using backend = await listener.accept();
  await assertShares(BODY.length, (report) => {
    request.on("response", (response) => response.on("data", ({ length }) => report(length)));
    return writeAll(backend, withBody(`HTTP/1.1 200 OK\r\ncontent-length: ${BODY.length}`));
  });
});

Deno.test("a UDP socket shares the thread", async () => {
  const socket = paceDatagrams(createSocket("udp4"));
  using _socket = { [Symbol.dispose]: () => void socket.close() };
  await once(socket.bind(0, HOST), "listening");
  // Fewer than the kernel's buffer holds.
  const total = 120;
  await assertShares(total, (report) => {
    socket.on("message", () => report(1));
    for (let i = 0; i < total; i++) socket.send("a", socket.address().port, HOST);
  });
});

function proxyOf(socket: ByteSocket, served: () => void, bodyBytes = 0): SocketUser {
  return new Http1Client(socket, {
    client: { address: HOST, isTls: false, port: 80 },
    onRefused: (status) => assert.fail(`${status}`),
    onRequest(request) {
      served();
      request.respond({ status: 404, fields: [], bodyBytes });
      request.write(BODY.subarray(0, bodyBytes));
      request.end();
    },
  });
}

function storeOf(socket: ByteSocket, served: () => void): SocketUser {
  return new Http1Connection(socket, (exchange) => {
    served();
    exchange.onEnd = () => exchange.answer(200, "text/plain", "");
  });
}

for (const [name, userOf] of [["ingress proxy", proxyOf], ["store", storeOf]] as const) {
  Deno.test(`pipelined requests to the ${name} share the thread`, async () => {
    using pair = await connectedPair();
    discard(pair.near);
    await assertShares(REQUESTS, (report) => {
      const socket = socketOfConn(pair.far);
      const user = userOf(socket, () => report(1));
      socket.start((bytes) => user.take(bytes), ignore);
      return writeAll(pair.near, Buffer.from(REQUEST.repeat(REQUESTS)));
    });
  });
}

Deno.test("the ingress proxy serves pipelined requests only while the client reads", async () => {
  const reading = Promise.withResolvers<void>();
  const socket = {
    peer: plainPeer(""),
    start: ignore,
    write: () => reading.promise,
    close: ignore,
  };
  let served = 0;
  const taken = proxyOf(socket, () => served++, 10_000).take(Buffer.from(REQUEST.repeat(REQUESTS)));
  await turns(10);
  assert(served < 30, `${served}`);
  reading.resolve();
  await taken;
  assert.equal(served, REQUESTS);
});
