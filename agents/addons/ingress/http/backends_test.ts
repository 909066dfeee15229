/** Tests of the ingress proxy's connections to backends. */
import assert from "node:assert/strict";
import { settle } from "../../../../tests/fakes/timer.ts";
import { HOST, startBackend, until } from "../../../../tests/fakes/ingress_world.ts";
import { ConnectionDriver } from "../../../../store/base/http2/driver.ts";
import { socketOfConn } from "../../../../store/base/http2/socket.ts";
import type { Http2Stream } from "../../../../store/base/http2/stream.ts";
import { systemClock } from "../../../machine/clock.ts";
import { ManualClock } from "../../../machine/manual_clock.ts";
import { Backends } from "./backends.ts";
import { isAllowed, resolveExternal } from "./external_name.ts";

const PREFACE_BYTES = 24;
const PING = 6;

/** PING frames that are not acknowledgements, in a read that ends with a whole frame. */
function countPings(bytes: Uint8Array): number {
  let pings = 0;
  // "PRI *" begins the preface.
  for (let at = bytes[0] === 0x50 ? PREFACE_BYTES : 0; at < bytes.length;) {
    if (bytes[at + 3] === PING && bytes[at + 4] === 0) pings++;
    at += 9 + bytes[at + 1] * 256 + bytes[at + 2];
  }
  return pings;
}

const HEAD = {
  method: "POST",
  target: "/events.Events/Subscribe",
  authority: "events.example",
  fields: ["content-type", "application/grpc"],
  bodyBytes: -1,
  upgrade: "",
} as const;

Deno.test("an idle gRPC server gets one ping, not one every ten seconds", async () => {
  const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const streams: Http2Stream[] = [];
  let [pings, isClosed] = [0, false];
  const serving = listener.accept().then((conn) => {
    const socket = socketOfConn(conn);
    const server = new ConnectionDriver({
      peer: socket.peer,
      write: (bytes) => socket.write(bytes),
      close: () => socket.close(),
      start: (onRead, onEnd) =>
        socket.start((bytes) => {
          pings += countPings(bytes);
          return onRead(bytes);
        }, onEnd),
    }, {
      role: "server",
      now: () => performance.now(),
      onStream: (stream) => void streams.push(stream),
      onClosed: () => isClosed = true,
    });
    server.start();
  });
  const clock = new ManualClock();
  const backends = new Backends(clock);
  const failures: string[] = [];
  const address = `127.0.0.1:${listener.addr.port}`;
  const request = await backends.send({ address, protocol: "h2c" }, {
    head: HEAD,
    sink: {
      head: () => {},
      data: () => true,
      end: () => {},
      drained: () => {},
      failed: ({ reason }) => void failures.push(reason),
    },
    timeouts: { connectMillis: 5_000, readMillis: 60_000 },
  });
  await serving;
  request.end();
  await until(() => streams.length === 1);
  for (let i = 0; i < 12; i++) {
    await clock.advance(10_000);
    // The acknowledgement of a ping takes a few turns of the event loop.
    await settle(10);
  }
  assert.deepEqual([pings, failures], [1, []]);
  // The address is removed from its Service: the current call continues, and then the connection is
  // closed.
  backends.forget(new Set([address]));
  assert.deepEqual(failures, []);
  streams[0].respond(200, [], true);
  await until(() => isClosed);
  assert.deepEqual(failures, []);
  listener.close();
});

Deno.test("an ExternalName is resolved for each connection", async () => {
  const asked: string[] = [];
  const backend = await startBackend("external");
  const backends = new Backends(systemClock, (name) => {
    asked.push(name);
    return Promise.resolve(HOST);
  });
  const address = `db.example.com:${backend.port}`;
  const ended = Promise.withResolvers<number>();
  const request = await backends.send({ address, protocol: "http", isExternal: true }, {
    head: { ...HEAD, method: "GET", bodyBytes: 0 },
    sink: {
      head: ({ status }) => ended.resolve(status),
      data: () => true,
      end: () => {},
      drained: () => {},
      failed: ({ reason }) => ended.reject(new Error(reason)),
    },
    timeouts: { connectMillis: 5_000, readMillis: 5_000 },
  });
  request.end();
  assert.deepEqual([await ended.promise, asked], [200, ["db.example.com"]]);
  backends.close();
  await backend.close();
});

Deno.test("an ExternalName can't resolve to a loopback or link-local address", async () => {
  const allowed = ["192.0.2.1", "10.0.0.1", "2001:db8::1", "fd00::1"];
  const forbidden = ["127.0.0.1", "127.1.2.3", "0.0.0.0", "169.254.1.1", "::", "::1", "fe80::1"];
  forbidden.push("::ffff:127.0.0.1", "name");
  assert.deepEqual([...allowed, ...forbidden].filter(isAllowed), allowed);
  await assert.rejects(() => resolveExternal("localhost"), /^Error: localhost has the address /);
});
