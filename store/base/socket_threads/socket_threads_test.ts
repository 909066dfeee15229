/** Connections on socket threads, over real sockets. `tls_test.ts` covers their certificates. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { until } from "../../../tests/until.ts";
import { Http2Server } from "../http2/server.ts";
import type { ByteSocket, SocketUser } from "../http2/socket.ts";
import { RelayedSocket } from "./relayed_socket.ts";

const MIB = 1024 * 1024;

/** Runs with a client whose connection is on a thread; `serve` gets the server's side of it. */
async function withRelayed(
  serve: (socket: ByteSocket) => SocketUser,
  run: (client: Socket, stop: () => Promise<void>) => Promise<void>,
): Promise<void> {
  const first = Promise.withResolvers<void>();
  const server = new Http2Server({
    now: () => performance.now(),
    onStream: () => {},
    onHttp1: (socket) => {
      if (socket instanceof RelayedSocket) return serve(socket);
      return { take: () => first.resolve(), ended: () => socket.close() };
    },
  });
  const stop = () => server.shutdown(0).then(() => server.endThreads());
  const { port } = await server.listenWithThreads({ hostname: "127.0.0.1", port: 0 }, null, 1);
  const own = connect(port, "127.0.0.1").on("error", () => {});
  own.write("the first connection stays on the main thread");
  await first.promise;
  const client = connect({ port, host: "127.0.0.1", allowHalfOpen: true }).on("error", () => {});
  try {
    await run(client, stop);
  } finally {
    own.destroy();
    client.destroy();
    await stop();
  }
}

function echo(socket: ByteSocket): SocketUser {
  return { take: (bytes) => socket.write(bytes.slice()), ended: () => socket.close() };
}

const options = { sanitizeOps: false, sanitizeResources: false };

Deno.test(
  "all bytes arrive in both directions, also after the client has ended",
  options,
  () =>
    withRelayed(echo, async (client) => {
      const [sent, received] = [createHash("sha256"), createHash("sha256")];
      client.on("data", (bytes) => received.update(bytes));
      for (let i = 1; i <= 200; i++) {
        const bytes = new Uint8Array(i * 331).map((_, at) => i + 7 * at);
        sent.update(bytes);
        client.write(bytes);
      }
      client.end();
      await once(client, "end");
      assert.equal(received.digest("hex"), sent.digest("hex"));
    }),
);

Deno.test("bytes stay unchanged while their reader is busy and more arrive", options, () => {
  const texts: string[] = [];
  const busy = Promise.withResolvers<void>();
  let isReading = false;
  const take = async (bytes: Uint8Array) => {
    isReading = true;
    await busy.promise;
    texts.push(new TextDecoder().decode(bytes));
  };
  return withRelayed(() => ({ take, ended: () => {} }), async (client) => {
    // The server copies the bytes by which it detects the protocol.
    const parts = ["detected", "x".repeat(100), "y".repeat(100)];
    client.write(parts[0]);
    await until(() => isReading);
    busy.resolve();
    await until(() => texts.length === 1);
    const again = Promise.withResolvers<void>();
    [busy.promise, isReading] = [again.promise, false];
    client.write(parts[1]);
    await until(() => isReading);
    client.write(parts[2]);
    await new Promise((resolve) => setTimeout(resolve, 300));
    again.resolve();
    await until(() => texts.length === 3);
    assert.deepEqual(texts, parts);
  });
});

/** @returns the value once it has stopped changing */
async function settled(read: () => number): Promise<number> {
  for (let before = -1;;) {
    await new Promise((resolve) => setTimeout(resolve, 300));
    if (before > 0 && before === read()) return before;
    before = read();
  }
}

Deno.test("a client that does not read stops the server's writes, until it leaves", options, () => {
  let written = 0;
  let [hasFailed, hasEnded] = [false, false];
  const flood = async (socket: ByteSocket) => {
    for (; written < 1024 * MIB; written += MIB) await socket.write(new Uint8Array(MIB));
  };
  return withRelayed((socket) => {
    flood(socket).catch(() => hasFailed = true);
    return { take: () => {}, ended: () => hasEnded = true };
  }, async (client) => {
    client.pause().write("start");
    assert(await settled(() => written) < 64 * MIB, `${written} bytes were accepted`);
    client.destroy();
    await until(() => hasFailed && hasEnded);
  });
});

Deno.test("a server that does not read stops the client, and loses nothing", options, () => {
  const busy = Promise.withResolvers<void>();
  let [sent, taken] = [0, 0];
  const take = ({ length }: Uint8Array) => (taken += length, busy.promise);
  return withRelayed(() => ({ take, ended: () => {} }), async (client) => {
    const send = () => void (sent < 100 * MIB && client.write(new Uint8Array(MIB).fill(1), next));
    const next = () => (sent += MIB, send());
    send();
    assert(await settled(() => sent) < 64 * MIB, `${sent} bytes were accepted`);
    busy.resolve();
    await until(() => taken === 100 * MIB);
  });
});

Deno.test(
  "the server sees the end of a connection that it closes, whatever the client does",
  options,
  () => {
    let hasEnded = false;
    const seen = Promise.withResolvers<boolean>();
    return withRelayed((socket) => {
      socket.write(new Uint8Array(64 * MIB)).catch(() => {});
      setTimeout(() => {
        socket.close();
        setTimeout(() => seen.resolve(hasEnded), 0);
      }, 500);
      return { take: () => {}, ended: () => hasEnded = true };
    }, async (client) => {
      client.pause().write("start");
      assert(await seen.promise);
    });
  },
);

Deno.test("a server that stops sends its last bytes, and closes the connection", options, () => {
  const served = Promise.withResolvers<ByteSocket>();
  return withRelayed((socket) => {
    served.resolve(socket);
    return { take: () => {}, ended: () => {} };
  }, async (client, stop) => {
    let text = "";
    const ended = once(client.on("data", (bytes) => text += bytes), "end");
    client.write("start");
    const socket = await served.promise;
    assert.equal(socket.peer.address, `127.0.0.1:${client.localPort}`);
    await socket.write(new TextEncoder().encode("last"));
    await Promise.all([stop(), ended]);
    assert.equal(text, "last");
  });
});
