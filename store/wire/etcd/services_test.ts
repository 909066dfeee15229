/** Each etcd service against a real state machine, over an in-memory connection. */
import assert from "node:assert/strict";
import fc from "fast-check";
import {
  encodeAlarm,
  encodeCompaction,
  encodeLeaseGrant,
  encodeLeaseRevoke,
} from "../../mvcc/admin_codec.ts";
import {
  encodeName,
  encodeRoleGrant,
  encodeUserRole,
} from "../../../tests/support/mvcc/auth_requests.ts";
import { ProtoReader, ProtoWriter } from "../../base/protobuf.ts";
import { encodeDeleteRange, encodePut, encodeRange, encodeTxn } from "../../mvcc/request_codec.ts";
import type { RequestOp } from "../../mvcc/types.ts";
import { type CallEnd, GrpcChannel, type UnaryResult } from "../../base/grpc/client.ts";
import { GrpcServer } from "../../base/grpc/server.ts";
import { GrpcCode } from "../../base/grpc/status.ts";
import { ConnectionDriver } from "../../base/http2/driver.ts";
import { memorySocketPair } from "../../../tests/fakes/memory_socket.ts";
import { settle } from "../../../tests/fakes/timer.ts";
import {
  decodeDeleteRangeResponse,
  decodeLeaseResponse,
  decodePutResponse,
  decodeRangeResponse,
  decodeRevision,
  decodeStatus,
  decodeTxnResponse,
  decodeWatchResponse,
  type WatchResponse,
} from "./decode.ts";
import { FakeMember } from "../../../tests/fakes/etcd_member.ts";
import { etcdMethods } from "./services.ts";

const bytes = (text: string) => new TextEncoder().encode(text);
const text = (message: Uint8Array) => new TextDecoder().decode(message);

function encoded(write: (writer: ProtoWriter) => void): Uint8Array {
  const writer = new ProtoWriter();
  write(writer);
  return writer.finish();
}

const put = (key: string, value: string, more: { lease?: bigint; prevKv?: boolean } = {}) =>
  encoded((w) => encodePut(w, { kind: "put", key: bytes(key), value: bytes(value), ...more }));

/** A client and a fake member, joined in memory. */
class Bench {
  readonly member = new FakeMember();
  readonly channel: GrpcChannel;
  metadata: string[] = [];

  constructor(options: { maxRequestBytes?: number } = {}) {
    const methods = etcdMethods(this.member, {
      maxRequestBytes: options.maxRequestBytes ?? 1_500_000,
      maxTxnOps: 128,
      certificateUsers: false,
    });
    const server = new GrpcServer(methods, { maxMessageBytes: 2_000_000, after: () => () => {} });
    const [near, far] = memorySocketPair();
    new ConnectionDriver(far, {
      role: "server",
      now: () => 0,
      onStream: (stream) => server.serve(stream, far.peer),
    }).start();
    this.channel = GrpcChannel.over(near, {
      address: "memory",
      now: () => 0,
      after: () => () => {},
    });
  }

  async call(method: string, message: Uint8Array = new Uint8Array(0)): Promise<Uint8Array> {
    const result = await this.ask(method, message);
    assert.equal(result.kind, "message", JSON.stringify(result));
    return (result as Extract<UnaryResult, { kind: "message" }>).message;
  }

  ask(method: string, message: Uint8Array = new Uint8Array(0)): Promise<UnaryResult> {
    return this.channel.unary(`/etcdserverpb.${method}`, message, { metadata: this.metadata });
  }

  async status(method: string, message?: Uint8Array): Promise<[number, string]> {
    const result = await this.ask(method, message);
    assert.equal(result.kind, "status");
    const { status } = result as CallEnd;
    return [status.code, status.message];
  }

  async range(key: string, more: Partial<Extract<RequestOp, { kind: "range" }>> = {}) {
    const request = { kind: "range" as const, key: bytes(key), ...more };
    const response = await this.call("KV/Range", encoded((w) => encodeRange(w, request)));
    return decodeRangeResponse(response)!;
  }

  watch(onEnd: (end: CallEnd) => void = () => {}) {
    const heard: WatchResponse[] = [];
    const call = this.channel.stream(
      "/etcdserverpb.Watch/Watch",
      { onMessage: (message) => void heard.push(decodeWatchResponse(message.slice())!), onEnd },
      { metadata: this.metadata },
    );
    return { call, heard };
  }
}

function watchCreate(
  key: string,
  options: { id?: number; from?: number; filter?: number; prevKv?: boolean; fragment?: boolean },
): Uint8Array {
  return encoded((writer) => {
    const start = writer.beginMessage(1);
    writer.bytesField(1, bytes(key));
    writer.int64Field(3, options.from ?? 0);
    if (options.filter !== undefined) writer.bytesField(5, Uint8Array.of(options.filter));
    writer.boolField(6, options.prevKv);
    writer.int64Field(7, options.id ?? 0);
    writer.boolField(8, options.fragment);
    writer.endMessage(start);
  });
}

Deno.test("KV: put, range, delete, with the header's revision", async () => {
  const bench = new Bench();
  assert.equal(decodePutResponse(await bench.call("KV/Put", put("a", "1")))?.revision, 2);
  const second = decodePutResponse(await bench.call("KV/Put", put("a", "2", { prevKv: true })));
  assert.equal(text(second!.prevKv!.value), "1");
  const found = await bench.range("a");
  assert.deepEqual([found.revision, found.count, text(found.kvs[0].value)], [3, 1, "2"]);
  assert.deepEqual([found.kvs[0].createRevision, found.kvs[0].version], [2, 2]);
  const old = await bench.range("a", { revision: 2 });
  assert.equal(text(old.kvs[0].value), "1");
  const request = { kind: "deleteRange" as const, key: bytes("a"), prevKv: true };
  const deleted = decodeDeleteRangeResponse(
    await bench.call("KV/DeleteRange", encoded((w) => encodeDeleteRange(w, request))),
  );
  assert.deepEqual([deleted?.deleted, text(deleted!.prevKvs[0].value)], [1, "2"]);
});

Deno.test("KV: a txn that writes, one that only reads, and wrong ones", async () => {
  const bench = new Bench();
  const get: RequestOp = { kind: "range", key: bytes("a") };
  const set: RequestOp = { kind: "put", key: bytes("a"), value: bytes("v") };
  const txn = async (success: RequestOp[]) =>
    await bench.ask(
      "KV/Txn",
      encoded((w) => encodeTxn(w, { kind: "txn", compare: [], success, failure: [] })),
    );
  const wrote = await txn([set, get]);
  assert.ok(wrote.kind === "message");
  const response = decodeTxnResponse(wrote.message);
  assert.deepEqual(
    [response?.revision, response?.succeeded, response?.responses.length],
    [2, true, 2],
  );
  const read = await txn([get]);
  assert.ok(read.kind === "message");
  assert.equal(decodeTxnResponse(read.message)?.revision, 2, "nothing was proposed");
  const doubled = await txn([set, set]);
  assert.equal(
    doubled.kind === "status" && doubled.status.message,
    "etcdserver: duplicate key given in txn request",
  );
  const many = await txn(Array.from({ length: 129 }, () => get));
  assert.equal(
    many.kind === "status" && many.status.message,
    "etcdserver: too many operations in txn request",
  );
});

Deno.test("failures have etcd's codes and messages", async () => {
  const bench = new Bench({ maxRequestBytes: 1000 });
  await bench.call("KV/Put", put("a", "1"));
  await bench.call("KV/Put", put("a", "2"));
  await bench.call("KV/Compact", encodeCompaction({ revision: 3, physical: false }));
  const range = (revision: number, key = "a") =>
    encoded((w) => encodeRange(w, { kind: "range", key: bytes(key), revision }));
  const cases: [string, Uint8Array, number, string][] = [
    ["KV/Range", range(2), 11, "etcdserver: mvcc: required revision has been compacted"],
    ["KV/Range", range(9), 11, "etcdserver: mvcc: required revision is a future revision"],
    ["KV/Range", range(0, ""), 3, "etcdserver: key is not provided"],
    ["KV/Put", put("", "x"), 3, "etcdserver: key is not provided"],
    ["KV/Put", put("a", "x", { lease: 5n }), 5, "etcdserver: requested lease not found"],
    ["KV/Put", put("a", "x".repeat(1000)), 3, "etcdserver: request is too large"],
    [
      "KV/Compact",
      encodeCompaction({ revision: 2, physical: false }),
      11,
      "etcdserver: mvcc: required revision has been compacted",
    ],
    [
      "Lease/LeaseRevoke",
      encodeLeaseRevoke({ id: 7n }),
      5,
      "etcdserver: requested lease not found",
    ],
    [
      "Maintenance/MoveLeader",
      Uint8Array.of(8, 1),
      9,
      "etcdserver: bad leader transferee",
    ],
    ["Cluster/MemberRemove", Uint8Array.of(8, 1), 5, "etcdserver: member not found"],
  ];
  for (const [method, message, code, words] of cases) {
    assert.deepEqual(await bench.status(method, message), [code, words], method);
  }
  bench.member.failure = { kind: "noLeader" };
  assert.deepEqual(await bench.status("KV/Put", put("a", "1")), [14, "etcdserver: no leader"]);
});

Deno.test("rejects a client that requires a leader while there is none", async () => {
  const bench = new Bench();
  bench.member.leaderId = 0n;
  bench.metadata = ["hasleader", "true"];
  assert.deepEqual(await bench.status("KV/Put", put("a", "1")), [14, "etcdserver: no leader"]);
});

Deno.test("streams end when the leader is lost, for clients that require one", async () => {
  const bench = new Bench();
  const ends: string[] = [];
  const note = (name: string) => ({ status }: CallEnd) =>
    void ends.push(`${name} ${status.code} ${status.message}`);
  const patient = bench.watch(note("patient"));
  patient.call.send(watchCreate("a", {}));
  bench.metadata = ["hasleader", "true"];
  const strict = bench.watch(note("strict"));
  strict.call.send(watchCreate("a", {}));
  bench.channel.stream(
    "/etcdserverpb.Lease/LeaseKeepAlive",
    { onMessage: () => {}, onEnd: note("lease") },
    { metadata: bench.metadata },
  );
  await settle();
  assert.equal(bench.member.machine.watches.watcherCount, 2);
  bench.member.loseLeader();
  await settle();
  assert.deepEqual(ends, ["strict 14 etcdserver: no leader", "lease 14 etcdserver: no leader"]);
  assert.equal(bench.member.machine.watches.watcherCount, 1);
  bench.watch(note("late"));
  await settle();
  assert.equal(ends.at(-1), "late 14 etcdserver: no leader");
  bench.member.isLeaving = true;
  bench.watch(note("removed"));
  await settle();
  assert.equal(ends.at(-1), "removed 14 etcdserver: server stopped");
});

Deno.test("Watch: created first, then events; ids, filters, previous values, cancel", async () => {
  const bench = new Bench();
  await bench.call("KV/Put", put("a", "1"));
  const { call, heard } = bench.watch();
  call.send(watchCreate("a", { from: 2, prevKv: true }));
  call.send(watchCreate("a", { id: 7, filter: 0 }));
  await settle();
  await bench.call("KV/Put", put("a", "2"));
  await settle();
  assert.ok(heard[0].created);
  const events = heard.flatMap((response) => response.events);
  assert.deepEqual(events.map(({ kv }) => text(kv.value)), ["1", "2"]);
  assert.equal(text(events[1].prevKv!.value), "1");
  assert.equal(heard.filter((response) => response.created).length, 2);

  call.send(watchCreate("b", { id: 7 }));
  await settle();
  const duplicate = heard.at(-1)!;
  assert.ok(duplicate.created && duplicate.canceled);
  assert.match(duplicate.reason, /duplicate watch ID/);

  call.send(encoded((w) => {
    const start = w.beginMessage(2);
    w.int64Field(1, 7);
    w.endMessage(start);
  }));
  await settle();
  assert.ok(heard.at(-1)!.canceled);
});

Deno.test("Watch: compacted history cancels with the revision that is left", async () => {
  const bench = new Bench();
  for (let i = 0; i < 4; i++) await bench.call("KV/Put", put("a", String(i)));
  await bench.call("KV/Compact", encodeCompaction({ revision: 4, physical: false }));
  const { call, heard } = bench.watch();
  call.send(watchCreate("a", { from: 2 }));
  await settle();
  assert.deepEqual(heard.map((response) => [response.created, response.canceled]), [
    [true, false],
    [false, true],
  ]);
  assert.equal(heard[1].compactRevision, 4);
});

Deno.test("Watch: a progress request gets one response for the whole stream", async () => {
  const bench = new Bench();
  await bench.call("KV/Put", put("a", "1"));
  const { call, heard } = bench.watch();
  call.send(watchCreate("a", {}));
  call.send(watchCreate("b", {}));
  await settle();
  heard.length = 0;
  call.send(Uint8Array.of(0x1a, 0));
  await settle();
  assert.deepEqual(heard.map((response) => [response.revision, response.events.length]), [[2, 0]]);
});

Deno.test("Watch: a progress notice that waits for a lagging watch is not older than any event", async () => {
  const bench = new Bench();
  const { watches } = bench.member.machine;
  await bench.call("KV/Put", put("old", "1"));
  const catchUp = watches.catchUpStep.bind(watches);
  watches.catchUpStep = () => false;
  const { call, heard } = bench.watch();
  call.send(watchCreate("new", {}));
  call.send(watchCreate("old", { from: 1 }));
  call.send(Uint8Array.of(0x1a, 0));
  await bench.call("KV/Put", put("new", "1"));
  await settle();
  while (catchUp(100));
  await settle();
  assert.deepEqual(heard.slice(2).map(({ events }) => events.length), [1, 1, 0]);
  assert.equal(heard.at(-1)?.revision, 3);
});

Deno.test("Watch: fragments large responses on request, and marks the last fragment", async () => {
  const bench = new Bench({ maxRequestBytes: 1000 });
  const ops: RequestOp[] = Array.from({ length: 5 }, (_, i) => ({
    kind: "put",
    key: bytes(`k${i}`),
    value: bytes("x".repeat(80)),
  }));
  const { call, heard } = bench.watch();
  call.send(encoded((writer) => {
    const start = writer.beginMessage(1);
    writer.bytesField(1, bytes("k"));
    writer.bytesField(2, bytes("l"));
    writer.boolField(6, true);
    writer.boolField(8, true);
    writer.endMessage(start);
  }));
  await settle();
  const txn = { kind: "txn" as const, compare: [], success: [...ops], failure: [] };
  await bench.call("KV/Txn", encoded((w) => encodeTxn(w, txn)));
  const more = ops.map((op) => ({ ...op, value: bytes("y".repeat(150)) }) as RequestOp);
  const again = { ...txn, success: more };
  await bench.call("KV/Txn", encoded((w) => encodeTxn(w, again)));
  await settle();
  const responses = heard.filter((response) => response.events.length > 0);
  assert.equal(responses.flatMap((response) => response.events).length, 10);
  // The second batch carries previous values and does not fit into one message.
  assert.deepEqual(responses.map((response) => response.fragment), [false, true, false]);
  assert.equal(responses[1].events.length + responses[2].events.length, 5);
});

Deno.test("Watch: a client that does not read holds no queue, and misses nothing", async () => {
  const bench = new Bench();
  const { call, heard } = bench.watch();
  call.send(watchCreate("a", {}));
  await settle();
  const value = "x".repeat(20_000);
  const puts: Promise<unknown>[] = [];
  for (let i = 0; i < 400; i++) puts.push(bench.call("KV/Put", put("a", value)));
  await Promise.all(puts);
  for (let i = 0; i < 200; i++) await settle();
  const revisions = heard.flatMap((response) => response.events).map(({ kv }) => kv.modRevision);
  assert.deepEqual(revisions, Array.from({ length: 400 }, (_, i) => i + 2));
});

Deno.test("Lease: grant with and without an id, keep alive, time to live, revoke", async () => {
  const bench = new Bench();
  const granted = decodeLeaseResponse(
    await bench.call("Lease/LeaseGrant", encodeLeaseGrant({ id: 9n, ttlSeconds: 60 })),
  );
  assert.deepEqual([granted?.id, granted?.ttlSeconds], [9n, 60]);
  const drawn = decodeLeaseResponse(
    await bench.call("Lease/LeaseGrant", encodeLeaseGrant({ id: 0n, ttlSeconds: 60 })),
  );
  assert.ok(drawn!.id > 0n);
  await bench.call("KV/Put", put("k", "v", { lease: 9n }));
  const alive: number[] = [];
  const keep = bench.channel.stream("/etcdserverpb.Lease/LeaseKeepAlive", {
    onMessage: (message) => void alive.push(decodeLeaseResponse(message)!.ttlSeconds),
    onEnd: () => {},
  });
  keep.send(Uint8Array.of(8, 9));
  keep.send(Uint8Array.of(8, 99));
  await settle();
  assert.deepEqual(alive, [60, 0], "a lease that is gone lives for 0 seconds");
  const info = new ProtoReader(
    await bench.call("Lease/LeaseTimeToLive", Uint8Array.of(8, 9, 16, 1)),
  );
  const keys: string[] = [];
  while (info.next()) {
    if (info.field === 5) keys.push(info.string());
    else info.skip();
  }
  assert.deepEqual(keys, ["k"]);
  await bench.call("Lease/LeaseRevoke", encodeLeaseRevoke({ id: 9n }));
  assert.equal((await bench.range("k")).count, 0);
});

Deno.test("a learner serves its status and serializable reads only", async () => {
  const bench = new Bench();
  bench.member.isLearner = true;
  await bench.call("Maintenance/Status");
  assert.equal((await bench.range("a", { serializable: true })).count, 0);
  const refusal = [GrpcCode.unavailable, "etcdserver: rpc not supported for learner"];
  const read = encoded((w) => encodeRange(w, { kind: "range", key: bytes("a") }));
  assert.deepEqual(await bench.status("KV/Range", read), refusal);
  assert.deepEqual(await bench.status("KV/Put", put("a", "1")), refusal);
});

Deno.test("Maintenance: status, alarms, hash, snapshot with its digest", async () => {
  const bench = new Bench();
  await bench.call("KV/Put", put("a", "1"));
  const status = decodeStatus(await bench.call("Maintenance/Status"));
  assert.equal(status?.leaderId, bench.member.memberId);
  const raise = encodeAlarm({ action: "activate", memberId: 1n, alarm: "noSpace" });
  await bench.call("Maintenance/Alarm", raise);
  assert.deepEqual(bench.member.alarms(), [{ memberId: 1n, alarm: "noSpace" }]);
  assert.deepEqual(await bench.status("KV/Put", put("a", "2")), [
    GrpcCode.resourceExhausted,
    "etcdserver: mvcc: database space exceeded",
  ]);
  await bench.call("Maintenance/HashKV");
  await bench.call("Maintenance/Hash");
  await bench.call("Maintenance/Defragment");

  const blobs: Uint8Array[] = [];
  await new Promise<void>((resolve) => {
    const call = bench.channel.stream("/etcdserverpb.Maintenance/Snapshot", {
      onMessage: (message) => {
        const reader = new ProtoReader(message);
        while (reader.next()) {
          if (reader.field === 3) blobs.push(reader.bytes().slice());
          else reader.skip();
        }
      },
      onEnd: () => resolve(),
    });
    call.send(new Uint8Array(0));
    call.end();
  });
  const digest = blobs.pop()!;
  const whole = new Uint8Array(blobs.flatMap((blob) => [...blob]));
  assert.equal(whole.length % 512, 0);
  assert.deepEqual(digest, new Uint8Array(await crypto.subtle.digest("SHA-256", whole)));
});

Deno.test("Cluster: list, add, update, promote, remove", async () => {
  const bench = new Bench();
  const count = async () => {
    const reader = new ProtoReader(await bench.call("Cluster/MemberList"));
    let members = 0;
    while (reader.next()) {
      if (reader.field === 2) members++;
      reader.skip();
    }
    return members;
  };
  assert.equal(await count(), 1);
  const add = encoded((w) => {
    w.stringField(1, "http://10.0.0.2:2380");
    w.boolField(2, true);
  });
  assert.equal(decodeRevision(await bench.call("Cluster/MemberAdd", add)), 0);
  assert.equal(await count(), 2);
  await bench.call("Cluster/MemberPromote", Uint8Array.of(8, 2));
  await bench.call("Cluster/MemberRemove", Uint8Array.of(8, 2));
  assert.equal(await count(), 1);
});

Deno.test("Auth: users, roles, tokens, permissions; no password reaches the log", async () => {
  const bench = new Bench();
  const user = (name: string, password: string) =>
    encoded((w) => {
      w.stringField(1, name);
      w.stringField(2, password);
    });
  await bench.call("Auth/UserAdd", user("root", "secret"));
  await bench.call("Auth/UserAdd", user("bob", "builder"));
  assert.equal(bench.member.machine.auth.user("bob")?.hashedPassword, "redliub");
  await bench.call("Auth/RoleAdd", encodeName("root"));
  await bench.call("Auth/RoleAdd", encodeName("r"));
  await bench.call("Auth/UserGrantRole", encodeUserRole({ user: "root", role: "root" }));
  await bench.call("Auth/UserGrantRole", encodeUserRole({ user: "bob", role: "r" }));
  const permission = { type: "readWrite" as const, key: bytes("k"), rangeEnd: bytes("l") };
  await bench.call("Auth/RoleGrantPermission", encodeRoleGrant({ role: "r", permission }));
  await bench.call("Auth/AuthEnable");
  const empty: [number, string] = [3, "etcdserver: user name is empty"];
  assert.deepEqual(await bench.status("KV/Put", put("k", "1")), empty);
  assert.deepEqual(await bench.status("Auth/Authenticate", user("bob", "wrong")), [
    3,
    "etcdserver: authentication failed, invalid user ID or password",
  ]);
  const reader = new ProtoReader(await bench.call("Auth/Authenticate", user("bob", "builder")));
  let token = "";
  while (reader.next()) {
    if (reader.field === 2) token = reader.string();
    else reader.skip();
  }
  bench.metadata = ["token", token];
  await bench.call("KV/Put", put("k1", "1"));
  const denied: [number, string] = [7, "etcdserver: permission denied"];
  assert.deepEqual(await bench.status("KV/Put", put("z", "1")), denied);
  assert.deepEqual(await bench.status("Auth/UserList"), denied);
  bench.metadata = ["token", "garbage"];
  assert.deepEqual(await bench.status("KV/Put", put("k", "1")), [
    16,
    "etcdserver: invalid auth token",
  ]);
  assert.deepEqual(await bench.status("Lease/LeaseKeepAlive", Uint8Array.of(8, 9)), [
    16,
    "etcdserver: invalid auth token",
  ]);
});

/** @returns revisions in the headers of renewals of a lease, with requests sent right after it */
async function renewedAt(bench: Bench, next: readonly Uint8Array[]): Promise<number[]> {
  const revisions: number[] = [];
  const keep = bench.channel.stream(
    "/etcdserverpb.Lease/LeaseKeepAlive",
    {
      onMessage: (message) => void revisions.push(decodeRevision(message)),
      onEnd: ({ status }) => assert.fail(status.message),
    },
    { metadata: bench.metadata },
  );
  keep.send(Uint8Array.of(8, 9));
  await Promise.all(next.map((message) => bench.call("KV/Put", message)));
  await settle();
  return revisions;
}

Deno.test("Lease: a renewal carries the revision before it", async () => {
  const bench = new Bench();
  await bench.call("Lease/LeaseGrant", encodeLeaseGrant({ id: 9n, ttlSeconds: 60 }));
  const { revision } = bench.member;
  assert.deepEqual(await renewedAt(bench, [put("a", "1")]), [revision]);
  assert.equal(bench.member.revision, revision + 1);
});

Deno.test("arbitrary bytes in any request yield a response or a status", async () => {
  const bench = new Bench();
  const methods = [...etcdMethods(bench.member, {
    maxRequestBytes: 1000,
    maxTxnOps: 128,
    certificateUsers: false,
  })].filter(([path, method]) => method.kind === "unary" && !path.endsWith("AuthEnable"));
  await fc.assert(
    fc.asyncProperty(
      fc.constantFrom(...methods.map(([path]) => path)),
      fc.uint8Array({ maxLength: 60 }),
      async (path, message) => {
        const result = await bench.channel.unary(path, message);
        assert.ok(result.kind === "message" || result.status.code !== GrpcCode.ok);
      },
    ),
    { numRuns: 1500 },
  );
  assert.ok(bench.channel.usable);
});
