/**
 * Tests of calls to a server on a unix socket: waits, timeouts, failures on both sides, repeated
 * calls.
 */
import assert from "node:assert/strict";
import { HANDSHAKE_MILLIS } from "../../../store/base/node_server.ts";
import { GrpcServer } from "../../../store/base/grpc/server.ts";
import { ErrorCode } from "../../../store/base/http2/frames.ts";
import { Http2Server } from "../../../store/base/http2/server.ts";
import { systemClock } from "../../machine/clock.ts";
import { GrpcCode, GrpcConnection, GrpcError } from "./connection.ts";
import type { Service } from "./service.ts";
import { ServiceClient } from "./service_client.ts";
import { type ServedMethods, serveOnSocket } from "./service_server.ts";

const ECHO: Service = {
  name: "test.Echo",
  messages: { Text: ["text 1 string"], Number: ["text 1 int32"] },
  methods: { Say: ["Text", "Text"], Count: ["Text", "Text"], Garble: ["Text", "Text"] },
};

type Text = { readonly text: string };

const METHODS: ServedMethods<Text> = {
  answers: {
    Say: ({ text }) => {
      if (text === "fail") throw new Error("no such text");
      return text === "never" ? new Promise(() => {}) : { text: `${text}!` };
    },
  },
  streams: {
    Count: (_, send) => ["one", "two", "three"].forEach((text) => send({ text })),
  },
};

async function withSocket(run: (socketPath: string, client: ServiceClient) => Promise<void>) {
  const directory = await Deno.makeTempDir();
  const socketPath = `${directory}/echo.sock`;
  const client = new ServiceClient(`unix://${socketPath}`, ECHO);
  try {
    await run(socketPath, client);
  } finally {
    client.close();
    await Deno.remove(directory, { recursive: true });
  }
}

const codeIs = (code: GrpcCode, message: RegExp) => (error: unknown) =>
  error instanceof GrpcError && error.code === code && message.test(error.message);

Deno.test("a call waits for its server only with waitForReady", () =>
  withSocket(async (socketPath, client) => {
    const say = (options: object) => client.call<Text>("Say", { text: "hello" }, options);
    const isAway = codeIs(GrpcCode.unavailable, /^Say: cannot connect to unix:.*echo.sock/);
    await assert.rejects(say({}), isAway);
    await assert.rejects(say({ waitForReady: true, timeoutMillis: 100 }), isAway);
    const patient = say({ waitForReady: true, timeoutMillis: 20_000 });
    await new Promise((resolve) => setTimeout(resolve, 100));
    const stop = await serveOnSocket(socketPath, ECHO, METHODS);
    assert.deepEqual(await patient, { text: "hello!" });
    await stop();
  }));

Deno.test("a call ends with its timeout or the server's error", () =>
  withSocket(async (socketPath, client) => {
    const stop = await serveOnSocket(socketPath, ECHO, METHODS);
    const late = client.call("Say", { text: "never" }, { timeoutMillis: 50 });
    await assert.rejects(late, codeIs(GrpcCode.deadlineExceeded, /^Say: context deadline/));
    const failed = client.call("Say", { text: "fail" });
    await assert.rejects(failed, codeIs(GrpcCode.unknown, /^Say: no such text$/));
    await assert.rejects(
      client.call("Garble", {}),
      codeIs(GrpcCode.unimplemented, /unknown method/),
    );
    const closed = client.call("Say", { text: "never" });
    setTimeout(() => client.close(), 50);
    await assert.rejects(closed, codeIs(GrpcCode.unavailable, /closed/));
    await stop();
  }));

Deno.test("an error in a message handler ends only its own stream", () =>
  withSocket(async (socketPath, client) => {
    const stop = await serveOnSocket(socketPath, ECHO, METHODS);
    const follow = (onMessage: (message: Text) => void) =>
      new Promise<string>((resolve) => client.follow<Text>("Count", { onMessage, onEnd: resolve }));
    const seen: string[] = [];
    const reason = await follow(({ text }) => {
      seen.push(text);
      if (text === "two") throw new Error("no room for two");
    });
    assert.deepEqual([seen, reason], [["one", "two"], "no room for two"]);
    assert.deepEqual(await client.call("Say", { text: "still there" }), { text: "still there!" });
    await stop();
  }));

Deno.test("a server's malformed message ends its stream", () =>
  withSocket(async (socketPath) => {
    const stop = await serveOnSocket(socketPath, ECHO, METHODS);
    const methods = { Count: ["Text", "Number"] } as const;
    const odd = new ServiceClient(`unix://${socketPath}`, { ...ECHO, methods });
    const reason = await new Promise<string>((resolve) =>
      odd.follow("Count", { onMessage: () => {}, onEnd: resolve })
    );
    assert.equal(reason, "malformed protobuf message Number");
    odd.close();
    await stop();
  }));

Deno.test("a call that the server has certainly not processed is sent again, once", () =>
  withSocket(async (socketPath, client) => {
    let refusals = 1;
    let calls = 0;
    const run = () => void calls++;
    const grpc = new GrpcServer(
      new Map([["/test.Echo/Say", {
        kind: "unary",
        run: (message, call) => {
          run();
          call.reply(message);
        },
      }]]),
      { maxMessageBytes: 1000, after: systemClock.after },
    );
    const server = new Http2Server({
      now: () => performance.now(),
      onStream: (stream, peer) => {
        if (refusals-- > 0) stream.reset(ErrorCode.refusedStream);
        else grpc.serve(stream, peer);
      },
    });
    server.listenUnix(socketPath);
    assert.deepEqual(await client.call("Say", { text: "a" }), { text: "a" });
    refusals = 2;
    await assert.rejects(client.call("Say", { text: "b" }), codeIs(GrpcCode.unavailable, /^Say: /));
    assert.equal(calls, 1);
    await server.shutdown(0);
  }));

Deno.test("an idle connection has no timer for pings, for which Go's servers close connections", () =>
  withSocket(async (socketPath) => {
    const { clearTimeout: clear, setTimeout: set } = globalThis;
    const pending = new Map<unknown, number>();
    const stop = await serveOnSocket(socketPath, ECHO, METHODS);
    const connection = new GrpcConnection({ address: `unix://${socketPath}` });
    try {
      globalThis.setTimeout = ((action: () => void, delayMillis = 0) => {
        const id = set(() => {
          pending.delete(id);
          action();
        }, delayMillis);
        pending.set(id, delayMillis);
        return id;
      }) as typeof set;
      globalThis.clearTimeout = (id) => {
        pending.delete(id);
        clear(id);
      };
      await connection.call("/test.Echo/Say", new Uint8Array(), { timeoutMillis: 10_000 });
    } finally {
      Object.assign(globalThis, { clearTimeout: clear, setTimeout: set });
    }
    const fiveMinutes = 300_000;
    const isOfClient = (delayMillis: number) =>
      // The server, which is in this process as well, limits the time until the first request.
      delayMillis < fiveMinutes && delayMillis !== HANDSHAKE_MILLIS;
    assert.deepEqual([...pending.values()].filter(isOfClient), []);
    connection.close();
    await stop();
  }));
