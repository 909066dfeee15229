/** Tests of what etcd 3.7 added, on a real member behind a socket. */
import assert from "node:assert/strict";
import fc from "fast-check";
import { memberTest } from "../../../tests/support/served_member.ts";
import { untilPasses } from "../../../tests/until.ts";
import { openRemoteStore } from "../../client.ts";
import { decodeChunk } from "../../client/range_stream.ts";
import { denoDeps } from "../../mod.ts";
import type { RangeRequest, RangeResponse, Store } from "../../mod.ts";
import {
  encodeName,
  encodeRoleGrant,
  encodeUserRole,
} from "../../../tests/support/mvcc/auth_requests.ts";
import { ProtoReader, ProtoWriter } from "../../base/protobuf.ts";
import { encodeRange } from "../../mvcc/request_codec.ts";
import type { GrpcChannel } from "../../base/grpc/client.ts";
import { GrpcCode, type GrpcStatus } from "../../base/grpc/status.ts";
import { decodeToken } from "./decode.ts";

const deps = { ...denoDeps(), log: () => {} };
const bytes = (text: string) => new TextEncoder().encode(text);
const keyOf = (n: number) => bytes(`k${String(n).padStart(5, "0")}`);
const ALL: RangeRequest = { kind: "range", key: bytes("k"), rangeEnd: bytes("l") };

async function fill(store: Store, count: number, valueBytes = 8): Promise<void> {
  const value = new Uint8Array(valueBytes).fill(7);
  await Promise.all(
    Array.from({ length: count }, (_, n) => store.put({ kind: "put", key: keyOf(n), value })),
  );
}

/** @param onFirst runs when the first chunk has arrived */
function stream(
  channel: GrpcChannel,
  request: RangeRequest,
  { onFirst = () => {}, metadata = [] as string[] } = {},
): Promise<{ chunks: RangeResponse[]; status: GrpcStatus }> {
  const chunks: RangeResponse[] = [];
  const writer = new ProtoWriter();
  encodeRange(writer, request);
  return new Promise((resolve) => {
    const call = channel.stream(
      "/etcdserverpb.KV/RangeStream",
      {
        onMessage(message) {
          if (chunks.push(decodeChunk(message)!.response) === 1) onFirst();
        },
        onEnd: ({ status }) => resolve({ chunks, status }),
      },
      { metadata },
    );
    call.send(writer.finish());
    call.end();
  });
}

memberTest("long lists at the same time keep their own bytes in reused buffers", async (served) => {
  await fill(served.local, 1500, 1000);
  const requests = [0, 100, 700, 1490].map((first) => ({ ...ALL, key: keyOf(first) }));
  const wanted = await Promise.all(requests.map((request) => served.local.range(request)));
  for (let round = 0; round < 3; round++) {
    const found = await Promise.all(requests.map((request) => served.remote.range(request)));
    const keysOf = (list: typeof found[number]) =>
      "kvs" in list && list.kvs.map(({ key }) => key.join());
    assert.deepEqual(found.map(keysOf), wanted.map(keysOf));
  }
});

memberTest(
  "watches get only their own bytes from reused buffers, also beyond their windows",
  async (served) => {
    const { local, address } = served;
    // From a part of a frame to many frames; together more than a stream's window.
    const lengths = [900_000, 20, 17_000, 900_000, 3, 900_000, 40_000, 900_000, 900_000, 1];
    const valuesOf = (n: number) =>
      lengths.map((length, i) => new Uint8Array(length).fill(16 * n + i));
    await using stack = new AsyncDisposableStack();
    // Two of the clients share their events.
    const watches = await Promise.all([1, 2, 2].map(async (n) => {
      const remote = await openRemoteStore(
        { endpoints: [address], requestTimeoutMillis: 60e3 },
        deps,
      ) as Store;
      stack.defer(() => remote.close());
      const seen: Uint8Array[] = [];
      remote.watch({ key: keyOf(n), startRevision: 1 }, (notice) => {
        if (notice.kind === "events") seen.push(...notice.events.map(({ kv }) => kv.value));
      });
      await local.put({ kind: "put", key: keyOf(n), value: new Uint8Array(0) });
      await untilPasses(() => assert(seen.length > 0));
      return { n, values: () => seen.filter(({ length }) => length > 0) };
    }));
    await Promise.all([1, 2].map(async (n) => {
      for (const value of valuesOf(n)) await local.put({ kind: "put", key: keyOf(n), value });
    }));
    for (const { n, values } of watches) {
      await untilPasses(() => assert.equal(values().length, lengths.length));
      assert.deepEqual(values(), valuesOf(n));
    }
  },
);

memberTest("a page of large values is whole, also at an old revision", async (served) => {
  await fill(served.local, 200, 10_000);
  const { revision } = served.local;
  await fill(served.local, 210, 9_000);
  const shapeOf = (list: Awaited<ReturnType<Store["range"]>>) =>
    "kvs" in list &&
    [
      list.count,
      list.more,
      list.kvs.map((kv) => [kv.modRevision, kv.value.length, kv.value.at(-1)]),
    ];
  for (const more of [{ limit: 150 }, { limit: 150, revision }, { limit: 200, revision }]) {
    const request = { ...ALL, ...more };
    const wanted = shapeOf(await served.local.range(request));
    assert.deepEqual(shapeOf(await served.remote.range(request)), wanted);
  }
});

memberTest("RangeStream: chunks grow from 10 keys; only the last has a header", async (served) => {
  await fill(served.local, 100);
  const shape = async (more: Partial<RangeRequest>) =>
    (await stream(served.channel, { ...ALL, ...more })).chunks.map((
      { kvs, revision, more, count },
    ) => [kvs.length, revision, more, count]);
  const [ten, twenty, forty] = [10, 20, 40].map((keys) => [keys, 0, false, 0]);
  assert.deepEqual(await shape({}), [ten, twenty, forty, [30, 101, false, 100]]);
  assert.deepEqual(await shape({ limit: 25 }), [ten, [15, 101, true, 100]]);
  assert.deepEqual(await shape({ revision: 16 }), [ten, [5, 0, false, 0], [0, 101, false, 15]]);
  assert.deepEqual(await shape({ countOnly: true }), [[0, 101, false, 100]]);
  assert.deepEqual(await shape({ countOnly: true, revision: 91 }), [[0, 101, false, 90]]);
  assert.deepEqual(await shape({ key: bytes("kz") }), [[0, 101, false, 0]]);
});

memberTest(
  "RangeStream sends `more` and the count with the last keys of a page",
  async (served) => {
    await fill(served.local, 400);
    for (const [revision, count] of [[0, 400], [391, 390], [151, 150]]) {
      for (const sizes of [[1], [10], [10, 20], [10, 20, 5]]) {
        const request = { ...ALL, revision, limit: sizes.reduce((a, b) => a + b) };
        const { chunks } = await stream(served.channel, request);
        assert.deepEqual(chunks.map(({ kvs }) => kvs.length), sizes);
        assert.deepEqual([chunks.at(-1)!.more, chunks.at(-1)!.count], [true, count]);
      }
    }
  },
);

memberTest("RangeStream returns the same as Range", async ({ local, remote }) => {
  await fill(local, 300);
  await local.deleteRange({ kind: "deleteRange", key: keyOf(40), rangeEnd: keyOf(120) });
  await fill(local, 60, 20);
  const key = fc.nat(320).map(keyOf);
  const request = fc.record({
    key,
    rangeEnd: fc.oneof(key, fc.constant(Uint8Array.of(0)), fc.constant(new Uint8Array(0))),
    limit: fc.oneof(fc.constant(0), fc.nat(80)),
    revision: fc.oneof(fc.constant(0), fc.nat(local.revision)),
    keysOnly: fc.boolean(),
    countOnly: fc.boolean(),
    serializable: fc.boolean(),
  }).map((fields) => ({ kind: "range" as const, ...fields }));
  const isSame = fc.asyncProperty(request, async (one) => {
    assert.deepEqual(await remote.rangeStream!(one), await remote.range(one));
  });
  await fc.assert(isSame, { numRuns: 150 });
});

memberTest("RangeStream reads one revision, unless that is compacted", async (served) => {
  const { local, channel } = served;
  await fill(local, 400, 100_000);
  const remove = () =>
    local.deleteRange({ kind: "deleteRange", key: keyOf(399), rangeEnd: bytes("l") });
  const { chunks } = await stream(channel, ALL, { onFirst: () => void remove() });
  assert.equal(local.revision, 402);
  assert.deepEqual([chunks.flatMap(({ kvs }) => kvs).length, chunks.at(-1)!.revision], [400, 401]);
  assert.equal(Math.max(...chunks.map(({ kvs }) => kvs.length)), 6, "512 KiB and one value");
  const onFirst = () => void local.compact(402);
  const { status } = await stream(channel, { ...ALL, revision: 401 }, { onFirst });
  assert.deepEqual(status, {
    code: GrpcCode.outOfRange,
    message: "etcdserver: mvcc: required revision has been compacted",
  });
});

memberTest("RangeStream rejects sort orders and filters; the client still uses it", async (s) => {
  const cases: [Partial<RangeRequest>, GrpcCode, RegExp][] = [
    [{ sortOrder: "descend" }, GrpcCode.unimplemented, /custom sort orders/],
    [{ sortOrder: "ascend", sortTarget: "value" }, GrpcCode.unimplemented, /custom sort orders/],
    [{ sortTarget: "value" }, GrpcCode.unimplemented, /custom sort orders/],
    [{ minModRevision: 2 }, GrpcCode.unimplemented, /revision filters/],
    [{ key: new Uint8Array(0) }, GrpcCode.invalidArgument, /key is not provided/],
    [{ revision: 99 }, GrpcCode.outOfRange, /future revision/],
  ];
  for (const [fields, code, message] of cases) {
    const { status } = await stream(s.channel, { ...ALL, ...fields });
    assert.equal(status.code, code);
    assert.match(status.message, message);
    assert.equal(await s.remote.rangeStream!({ ...ALL, ...fields }), null);
  }
  assert.equal((await s.remote.rangeStream!(ALL))?.revision, 1);
});

memberTest(
  "AuthStatus needs no login; permission for one key doesn't extend to later keys",
  async (served) => {
    const call = async (method: string, message: Uint8Array = new Uint8Array(0)) => {
      const result = await served.channel.unary(`/etcdserverpb.Auth/${method}`, message);
      assert.ok(result.kind === "message", JSON.stringify(result));
      return result.message;
    };
    const login = (name: string) => Uint8Array.of(...encodeName(name), 0x12, 2, ...bytes("pw"));
    for (const name of ["root", "one"]) {
      await call("UserAdd", login(name));
      await call("RoleAdd", encodeName(name));
      await call("UserGrantRole", encodeUserRole({ user: name, role: name }));
    }
    const permission = { type: "read" as const, key: bytes("k"), rangeEnd: new Uint8Array(0) };
    await call("RoleGrantPermission", encodeRoleGrant({ role: "one", permission }));
    await call("AuthEnable");
    const status = new ProtoReader(await call("AuthStatus"));
    while (status.next() && status.field !== 2) status.skip();
    assert.equal(status.bool(), true);

    const metadata = ["token", decodeToken(await call("Authenticate", login("one")))!];
    const codeOf = async (rangeEnd: Uint8Array) =>
      (await stream(served.channel, { ...ALL, rangeEnd }, { metadata })).status.code;
    assert.equal(await codeOf(new Uint8Array(0)), GrpcCode.ok);
    assert.equal(await codeOf(Uint8Array.of(0)), GrpcCode.permissionDenied);
    const user = { name: "one", password: "pw" };
    const config = { endpoints: [served.address], user, requestTimeoutMillis: 60e3 };
    const store = await openRemoteStore(config, deps) as Store;
    const notice = await new Promise((resolve) =>
      store.watch({ key: bytes("k"), rangeEnd: Uint8Array.of(0) }, resolve)
    );
    await store.close();
    assert.match(JSON.stringify(notice), /"cancelled".*permission denied/);
  },
);

memberTest("renewing a lease writes nothing to the log", async ({ local, remote }) => {
  await remote.leaseGrant({ id: 5n, ttlSeconds: 100 });
  const { raftIndex } = local.status();
  assert.deepEqual(await remote.leaseKeepAlive(5n), { kind: "lease", id: 5n, ttlSeconds: 100 });
  assert.equal(local.status().raftIndex, raftIndex);
});

memberTest("requests are counted by type and outcome; the version is 3.7", async (served) => {
  const { remote, address } = served;
  await fill(remote, 3);
  await remote.put({ kind: "put", key: keyOf(0), value: bytes(""), lease: 9n });
  await remote.range({ kind: "range", key: keyOf(0) });
  await remote.range(ALL);
  await remote.txn({ kind: "txn", compare: [], success: [ALL], failure: [] });
  const get = async (path: string) => (await fetch(`http://${address}/${path}`)).text();
  const counts = (await get("metrics")).match(
    /(?<=^etcd_server_request_duration_seconds_count).*/gm,
  );
  assert.deepEqual(counts, [
    '{success="true",type="Range"} 2',
    '{success="true",type="Put"} 3',
    '{success="true",type="ReadonlyTxn"} 1',
    '{success="false",type="Put"} 1',
  ]);
  assert.match(await get("version"), /"etcdserver":"3\.7\.0"/);
});
