/** Tests of the `Store` interface, with a member on this thread and with one behind a channel. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { FakeDisk } from "../tests/fakes/disk.ts";
import { openHostedStore } from "../tests/fakes/hosted_store.ts";
import { FakeTimer, seededRandom, settle } from "../tests/fakes/timer.ts";
import { bytes, text } from "../tests/support/mvcc/drive.ts";
import { openStore, type Store, type StoreDeps, type StoreOptions } from "./mod.ts";

type Open = (options?: Partial<StoreOptions>) => Promise<{ store: Store; timer: FakeTimer }>;

const WAYS: Record<string, (options: StoreOptions, deps: StoreDeps) => Promise<Store>> = {
  "local": openStore,
  "threaded": async (options, deps) => (await openHostedStore(options, deps)).store,
};

function storeTest(name: string, test: (open: Open) => Promise<void>): void {
  for (const [way, open] of Object.entries(WAYS)) {
    Deno.test(`${way} store: ${name}`, () =>
      test(async (options) => {
        const timer = new FakeTimer();
        const deps = { disk: new FakeDisk(), timer, random: seededRandom(1), log: () => {} };
        const place = { dataDirectory: "/data", segmentBytes: 65536 };
        return { store: await open({ ...place, ...options }, deps), timer };
      }));
  }
}

function put(store: Store, key: string, value = `value of ${key}`) {
  return store.put({ kind: "put", key: bytes(key), value: bytes(value) });
}

async function keysOf(store: Store): Promise<string[]> {
  const response = await store.range({ kind: "range", key: bytes("k"), rangeEnd: bytes("l") });
  if (response.kind !== "range") throw new Error(response.kind);
  return response.kvs.map((kv) => text(kv.key));
}

storeTest("an expired lease deletes its keys", async (open) => {
  const { store, timer } = await open();
  const granted = await store.leaseGrant({ id: 5n, ttlSeconds: 10 });
  equal(granted.kind === "lease" && granted.ttlSeconds, 10);
  await store.put({ kind: "put", key: bytes("k1"), value: bytes("v"), lease: 5n });
  await timer.advance(9_000);
  equal((await store.leaseKeepAlive(5n)).kind, "lease");
  await timer.advance(9_000);
  deepEqual(await keysOf(store), ["k1"]);
  await timer.advance(3_000);
  deepEqual(await keysOf(store), []);
  equal((await store.leaseKeepAlive(5n)).kind, "leaseNotFound");
  await store.close();
});

storeTest("a lease without a requested ID gets a generated one", async (open) => {
  const { store } = await open();
  const ids = new Set<bigint>();
  for (let i = 0; i < 3; i++) {
    const granted = await store.leaseGrant({ id: 0n, ttlSeconds: 10 });
    ok(granted.kind === "lease", granted.kind);
    ids.add(granted.id);
    const key = bytes(`k${i}`);
    equal((await store.put({ kind: "put", key, value: key, lease: granted.id })).kind, "put");
  }
  equal(ids.size, 3);
  ok([...ids].every((id) => id > 0n && id < 2n ** 63n));
  await store.close();
});

storeTest("watchers receive each revision once, in order, from any start", async (open) => {
  const { store } = await open();
  const live: number[] = [];
  store.watch({ key: bytes("k"), rangeEnd: bytes("l") }, (notice) => {
    if (notice.kind === "events") live.push(...notice.events.map((one) => one.kv.modRevision));
  });
  for (let i = 0; i < 30; i++) await put(store, `k${i}`);
  const late: number[] = [];
  store.watch({ key: bytes("k"), rangeEnd: bytes("l"), startRevision: 10 }, (notice) => {
    if (notice.kind === "events") late.push(...notice.events.map((one) => one.kv.modRevision));
  });
  await settle(10);
  await put(store, "k99");
  deepEqual(live, Array.from({ length: 31 }, (_, i) => i + 2));
  deepEqual(late, live.filter((revision) => revision >= 10));
  await store.close();
});

storeTest("the quota raises NOSPACE; deletes still pass", async (open) => {
  const { store, timer } = await open({ quotaBytes: 1_000_000 });
  for (let i = 0; i < 12; i++) await put(store, `k${i}`, "q".repeat(100_000));
  await timer.advance(200);
  equal((await put(store, "k1")).kind, "noSpace");
  ok(store.status().errors.some((error) => error.includes("NOSPACE")));
  equal((await store.deleteRange({ kind: "deleteRange", key: bytes("k1") })).kind, "deleteRange");
  await store.close();
  const unlimited = await open({ quotaBytes: -1 });
  await put(unlimited.store, "k", "q");
  await unlimited.timer.advance(200);
  deepEqual(unlimited.store.status().errors, []);
  await unlimited.store.close();
});

storeTest(
  "a watch gets progress on request, and ends if its revision is compacted",
  async (open) => {
    const { store } = await open();
    for (let i = 0; i < 3; i++) await put(store, "k");
    equal((await store.compact(4)).kind, "compactedTo");
    const [old, live] = [2, 0].map((startRevision) => {
      const { promise: first, resolve } = Promise.withResolvers();
      return { first, handle: store.watch({ key: bytes("k"), startRevision }, resolve) };
    });
    live.handle.requestProgress();
    deepEqual(await old.first, { kind: "compacted", compactRevision: 4, revision: 4 });
    deepEqual(await live.first, { kind: "progress", revision: 4 });
    await store.close();
  },
);

storeTest(
  "events and the revision precede a result, until the watch is cancelled",
  async (open) => {
    const { store } = await open();
    const seen: number[] = [];
    const watch = store.watch({ key: bytes("k") }, () => void seen.push(store.revision));
    await put(store, "k");
    deepEqual(seen, [2]);
    watch.cancel();
    await put(store, "k");
    deepEqual([seen, store.revision], [[2], 3]);
    await store.close();
  },
);

storeTest("closing ends the watches, and later writes fail", async (open) => {
  const { store } = await open();
  const kinds: string[] = [];
  store.watch({ key: bytes("k") }, ({ kind }) => void kinds.push(kind));
  await store.close();
  deepEqual(kinds, ["cancelled"]);
  equal((await put(store, "k")).kind, "stopped");
  await store.close();
});
