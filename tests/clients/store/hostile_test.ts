/**
 * Tests of hostile and broken clients on every port: each gets the documented status, memory stays
 * bounded, and a regular client is served at the same time.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { denoDeps } from "../../../store/mod.ts";
import { GrpcChannel } from "../../../store/base/grpc/client.ts";
import { CLIENT_PREFACE, FrameType } from "../../../store/base/http2/frames.ts";
import { encodeFields } from "../etcd_api/refusals.ts";
import { checkStop, systemTest } from "../../system/tools.ts";
import {
  assertLoggedOnce,
  Bystander,
  concat,
  exchange,
  expectBombsRejected,
  expectGoAway,
  frame,
  hugeHeaders,
  rapidResets,
  refusals,
} from "./hostile.ts";
import {
  connect,
  type MemberProcess,
  pause,
  startAlone,
  withDirectory,
} from "../../system/store/member_process.ts";
import { DEADLINE_MILLIS } from "../../until.ts";

const IDLE_CONNECTIONS = 10_000;
const MAX_GROWTH_BYTES = 256 * 1024 * 1024;
systemTest(
  "hostile clients are rejected while others are served",
  [],
  (test) =>
    withDirectory(async (directory) => {
      const member = await startAlone("balsa", join(directory, "data"));
      const bystander = new Bystander(() => connect(member.url));
      try {
        await bystander.ready;
        const before = member.residentBytes;
        const started = performance.now();
        for (const [name, attack] of Object.entries(ATTACKS)) {
          await test.step(name, async () => {
            await attack(member);
            const growth = member.residentBytes - before;
            assert(growth < MAX_GROWTH_BYTES, `${name}: ${growth >> 20} MiB more`);
            await bystander.check(name);
          });
        }
        await bystander.stop();
        assert.doesNotMatch(member.log, /uncaught|assert|panic/i);
        const kinds = new Set(refusals(member.log));
        assert(kinds.size > 5 && kinds.size < 30, [...kinds].join("\n"));
        assertLoggedOnce(member.log, started);
      } finally {
        await bystander.stop();
        await checkStop(member);
      }
    }),
);

const ATTACKS: Readonly<Record<string, (member: MemberProcess) => Promise<void>>> = {
  async "garbage on the client's and the peers' port"({ options }) {
    const pieces = [
      new Uint8Array(100_000).fill(0xff),
      new Uint8Array(100_000),
      Uint8Array.from({ length: 100_000 }, (_, i) => (i * 7919) >> 3),
      new TextEncoder().encode("GET / HTTP/9.9\r\nHost\r\n\r\n"),
      concat(CLIENT_PREFACE, new Uint8Array(64).fill(0xaa)),
    ];
    for (const port of [options.clientPort, options.peerPort]) {
      for (const piece of pieces) {
        const { isOver } = await exchange(port, [piece]);
        assert(
          isOver,
          `${port === options.peerPort ? "peer" : "client"} port: ${piece.slice(0, 8)}`,
        );
      }
    }
  },

  async "half a preface, half a frame, then silence"({ options }) {
    const halves = [CLIENT_PREFACE.subarray(0, 9), concat(CLIENT_PREFACE, Uint8Array.of(0, 0))];
    const open: Deno.TcpConn[] = [];
    for (let i = 0; i < 300; i++) {
      const port = i % 2 === 0 ? options.clientPort : options.peerPort;
      const conn = await Deno.connect({ hostname: "127.0.0.1", port });
      await conn.write(halves[i % 2]);
      open.push(conn);
    }
    await pause(300);
    for (const conn of open) conn.close();
  },

  async "ten thousand idle connections"({ options }) {
    const open: Deno.TcpConn[] = [];
    try {
      for (let from = 0; from < IDLE_CONNECTIONS; from += 100) {
        const batch = Array.from(
          { length: 100 },
          () => Deno.connect({ hostname: "127.0.0.1", port: options.clientPort }),
        );
        open.push(...await Promise.all(batch));
      }
      assert.equal(open.length, IDLE_CONNECTIONS);
      const health = await fetch(`http://127.0.0.1:${options.clientPort}/health`);
      assert.match(await health.text(), /true/);
    } finally {
      for (const conn of open) conn.close();
    }
  },

  async "headers of a megabyte"({ options }) {
    await expectGoAway(options.clientPort, hugeHeaders(), { what: "headers" });
  },

  async "an HPACK bomb"({ options }) {
    await expectBombsRejected(options.clientPort);
  },

  async "rapid reset"({ options }) {
    await expectGoAway(options.clientPort, rapidResets(), { what: "resets" });
  },

  async "floods of pings, settings and empty continuations"({ options }) {
    const ping = frame(FrameType.ping, 0, 0, new Uint8Array(8));
    const settings = frame(FrameType.settings, 0, 0, new Uint8Array(0));
    for (const one of [ping, settings]) {
      await expectGoAway(options.clientPort, Array(20_000).fill(one), { what: "floods" });
    }
    const empty = frame(FrameType.continuation, 0, 1, new Uint8Array(0));
    const start = frame(FrameType.headers, 0, 1, new Uint8Array(0));
    const flood = [start, ...Array(20_000).fill(empty)];
    await expectGoAway(options.clientPort, flood, { what: "continuations" });
  },

  async "messages over the limit, and messages that are none"(member) {
    const { timer } = denoDeps();
    const channel = await GrpcChannel.connect({
      address: `127.0.0.1:${member.options.clientPort}`,
      now: () => timer.now(),
      after: (delay, callback) => timer.after(delay, callback),
      connectTimeoutMillis: DEADLINE_MILLIS,
    });
    const put = async (message: Uint8Array) => {
      const response = await channel.unary("/etcdserverpb.KV/Put", message, {
        timeoutMillis: DEADLINE_MILLIS,
      });
      return response.kind === "status" ? response.status : null;
    };
    const sized = (bytes: number) => encodeFields([[1, "big"], [2, new Uint8Array(bytes)]]);
    const invalid = { code: 3, message: "etcdserver: request is too large" };
    assert.deepEqual(await put(sized(1_600_000)), invalid);
    const exhausted = await put(sized(4_000_000));
    assert.equal(exhausted?.code, 8);
    assert.match(exhausted.message, /received message larger than max/);
    assert.notEqual(await put(Uint8Array.of(0xff, 0xff, 0xff)), null);
    channel.close();
  },
};
