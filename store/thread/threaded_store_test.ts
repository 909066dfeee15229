/** Tests of the two sides of a store's thread; `store/store_test.ts` has those of every store. */
import assert from "node:assert/strict";
import { FakeDisk } from "../../tests/fakes/disk.ts";
import { openHostedStore } from "../../tests/fakes/hosted_store.ts";
import { FakeTimer, seededRandom } from "../../tests/fakes/timer.ts";
import { bytes } from "../../tests/support/mvcc/drive.ts";
import { until } from "../../tests/until.ts";
import { MemberError, openStore, type RequestOp, type Store, type StoreEvent } from "../mod.ts";
import { BACKLOG_BYTES } from "./host.ts";
import { REQUEST_BYTES } from "./threaded_store.ts";

const OPTIONS = { dataDirectory: "/data", segmentBytes: 65536 };
const ALL = { key: bytes("k"), rangeEnd: bytes("l") };
const MIB = 1024 * 1024;

function fakeDeps(disk = new FakeDisk()) {
  return { disk, timer: new FakeTimer(), random: seededRandom(1), log: () => {} };
}

function put(store: Store, value = bytes("v")) {
  return store.put({ kind: "put", key: bytes("k"), value });
}

function follow(store: Store): StoreEvent[] {
  const events: StoreEvent[] = [];
  store.watch({ ...ALL, prevKv: true }, (notice) => {
    if (notice.kind === "events") events.push(...notice.events);
  });
  return events;
}

function randomRequest(next: (below: number) => number, revision: number): RequestOp {
  const key = bytes(`k${next(6)}`);
  const value = new Uint8Array([0, 20, 1023, 1024, 9000][next(5)]).fill(next(256));
  const range = next(3) === 0 ? ALL : { key };
  const operations: RequestOp[] = [
    { kind: "put", key, value, prevKv: next(2) === 0, lease: [0n, -7n, 8n][next(3)] },
    { kind: "put", key, value },
    { kind: "deleteRange", ...range, prevKv: true },
    { kind: "range", ...range, revision: next(revision + 2), limit: next(4) },
  ];
  const operation = operations[next(4)];
  if (next(2) === 0) return operation;
  const compare = [{ key, target: "mod", result: "equal", value: next(2) * revision }] as const;
  return { kind: "txn", compare, success: [operation], failure: [{ kind: "range", key }] };
}

Deno.test("random requests get the results, events and status of a local store", async () => {
  const local = await openStore(OPTIONS, fakeDeps());
  const { store: threaded } = await openHostedStore(OPTIONS, fakeDeps(), 4096);
  const both = [local, threaded];
  const [expected, events] = both.map(follow);
  for (const store of both) await store.leaseGrant({ id: -7n, ttlSeconds: 60 });
  const random = seededRandom(7);
  for (let i = 0; i < 300; i++) {
    const request = randomRequest((below) => random.nextInt(below), local.revision);
    const results = await Promise.all(both.map((store) => store[request.kind](request as never)));
    assert.deepEqual(results[1], results[0]);
  }
  assert.deepEqual(await threaded.leaseRevoke(-7n), await local.leaseRevoke(-7n));
  assert(expected.length > 50);
  assert.deepEqual(events, expected);
  assert.deepEqual(threaded.status(), local.status());
  for (const store of both) await store.close();
});

Deno.test("a large value has a buffer of its own, which a cache can retain", async () => {
  const { store } = await openHostedStore(OPTIONS, fakeDeps());
  const events = follow(store);
  await Promise.all([1, 2].map(() => put(store, new Uint8Array(5000))));
  assert.deepEqual(events.map(({ kv }) => kv.value.buffer.byteLength), [5000, 5000]);
  await store.close();
});

Deno.test("watches with more events than the backlog allows continue from the history", async () => {
  const { host, store } = await openHostedStore(OPTIONS, fakeDeps(), 65536);
  const watches = Array.from({ length: 4 * BACKLOG_BYTES / MIB }, () => follow(store));
  let most = 0;
  store.watch(ALL, () => void (most = Math.max(most, host.backlogBytes)));
  const timer = setInterval(() => most = Math.max(most, host.backlogBytes), 0);
  await put(store, new Uint8Array(MIB));
  await store.put({ kind: "put", key: bytes("k2"), value: bytes("v") });
  await until(() => watches.every((events) => events.length === 2));
  clearInterval(timer);
  for (const events of watches) assert.deepEqual(events.map(({ kv }) => kv.modRevision), [2, 3]);
  assert(most > 0 && most < BACKLOG_BYTES + 2 * MIB, `${most} bytes waited`);
  await store.close();
});

Deno.test("requests beyond the backlog are rejected, and a failed thread ends all others", async () => {
  const { crash, failed, store } = await openHostedStore(OPTIONS, fakeDeps());
  const notices: unknown[] = [];
  store.watch(ALL, (notice) => void notices.push(notice));
  const value = new Uint8Array(MIB);
  const writes = Array.from({ length: REQUEST_BYTES / MIB + 4 }, () => put(store, value));
  assert.equal((await writes.at(-1))!.kind, "tooManyRequests");
  crash("broken");
  assert.equal((await writes[0]).kind, "stopped");
  assert.equal((await put(store)).kind, "stopped");
  assert.deepEqual(notices, [{ kind: "cancelled", reason: "the store's thread failed" }]);
  const { message } = await failed;
  assert.match(message, /^the thread of the store in \/data failed: broken; .*start this server/);
  assert.equal(store.status().problem, message);
  await store.close();
});

Deno.test("a thread that does not respond is a problem of the status", async () => {
  const deps = fakeDeps();
  let offset = 0;
  const now = deps.timer.now.bind(deps.timer);
  deps.timer.now = () => now() + offset;
  const { store } = await openHostedStore(OPTIONS, deps);
  offset += 60_000;
  const written = put(store);
  assert.equal(store.status().problem, null, "an idle thread has nothing to send");
  offset += 60_000;
  assert.match(store.status().problem!, /does not respond; check the disk of \/data/);
  await written;
  assert.equal(store.status().problem, null);
  await store.close();
});

Deno.test("errors of the member arrive with their kind: at the start, and later", async () => {
  const disk = new FakeDisk();
  const lines: string[] = [];
  const log = (_level: string, message: string) => void lines.push(message);
  const { failed, store } = await openHostedStore(OPTIONS, { ...fakeDeps(disk), log });
  await assert.rejects(
    openHostedStore(OPTIONS, fakeDeps(disk)),
    (error) => error instanceof MemberError && error.kind === "configuration",
  );
  disk.failNextSync = true;
  assert.equal((await put(store)).kind, "stopped");
  assert.equal(store.status().problem, (await failed).message);
  assert(lines.includes("this member stops"));
  await store.close();
});
