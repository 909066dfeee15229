/**
 * Tests of the memory that the watch cache retains for past changes, and for objects of other
 * writers.
 */
import assert from "node:assert/strict";
import { apiTest, HandClock, podNamed, watchCode } from "../../../tests/fakes/api_server.ts";
import { MemoryStore } from "../../../tests/fakes/memory_store.ts";
import type { WatchHandle, WatchNotice, WatchRequest } from "../../../store/mod.ts";
import { encodeKey } from "../registry.ts";
import { encodeUtf8 } from "../../api/text/utf8.ts";
import { collectGarbage } from "../../machine/collect_garbage.ts";
import { WatchCache } from "./watch_cache.ts";

const MAPS = "/api/v1/namespaces/default/configmaps";
const LARGE_BYTES = 256 * 1024;

apiTest("watch cache: drops old versions of large objects after two minutes", async (api) => {
  const write = async (name: string, value: string): Promise<string> => {
    const { json, status } = await api.ask("PUT", `${MAPS}/${name}`, {
      metadata: { name },
      data: { value },
    });
    assert.equal(status, 200);
    return json.metadata.resourceVersion;
  };
  const watchFrom = async (version: string): Promise<number> =>
    await watchCode(await api.ask("GET", `${MAPS}?watch=true&resourceVersion=${version}`));
  const create = (name: string) => api.ask("POST", MAPS, { metadata: { name } });
  await create("large");
  await create("small");
  const first = await write("large", "a".repeat(LARGE_BYTES));
  for (let at = 0; at < 100; at++) await write("large", `${at}`.repeat(LARGE_BYTES / 2));
  const last = await write("small", "a");
  api.clock.advance(60_000);
  assert.equal(await watchFrom(first), 200, "a client may have the bookmark of a minute ago");
  api.clock.advance(60_000);
  assert.equal(await watchFrom(first), 410);
  assert.equal(await watchFrom(last), 200);
  for (let at = 0; at < 100; at++) await write("small", `${at}`);
  api.clock.advance(600_000);
  assert.equal(await watchFrom(last), 200, "many small changes are kept");
});

apiTest("watch cache: equal large objects take as much memory as after a restart", async (api) => {
  const data = { value: "a".repeat(LARGE_BYTES) };
  const heapAfter = async (first: number, end: number) => {
    for (let at = first; at < end; at++) {
      await api.ask("POST", MAPS, { metadata: { name: `m${at}` }, data });
    }
    collectGarbage("last-resort");
    return Deno.memoryUsage().heapUsed;
  };
  // The last 16 MiB of encodings are shared by all servers, and retain objects of earlier tests.
  const before = await heapAfter(0, 70);
  const copies = (await heapAfter(70, 110) - before) / LARGE_BYTES;
  assert(copies > 20, `40 objects have ${copies} copies of their data`);
});

apiTest(
  "watch cache: settled pods share their equal values, and reads add nothing",
  async (api) => {
    const pods = "/api/v1/namespaces/default/pods";
    const count = 1_000;
    const watch = await api.ask("GET", `${pods}?watch=true&labelSelector=none`);
    assert.equal(watch.status, 200);
    const liveBytes = () => {
      collectGarbage("last-resort");
      collectGarbage("last-resort");
      const { external, heapUsed } = Deno.memoryUsage();
      return external + heapUsed;
    };
    const addAndRead = async (first: number) => {
      for (let at = first; at < first + count; at++) {
        await api.ask("POST", pods, podNamed(`p${at}`));
      }
      for (const accept of ["application/json", "application/vnd.kubernetes.protobuf"]) {
        assert.equal((await api.ask("GET", pods, undefined, { headers: { accept } })).status, 200);
      }
    };
    await addAndRead(0);
    const before = liveBytes();
    await addAndRead(count);
    await addAndRead(2 * count);
    // The store of this test has each value in memory.
    const bytes = (liveBytes() - before) / (2 * count);
    assert(bytes < 3_000, `${bytes} bytes per pod`);
  },
  { watchHistory: 16 },
);

/** Returns values like the real store: as views of buffers that contain many of them. */
class ViewingStore extends MemoryStore {
  override watch(request: WatchRequest, onNotice: (notice: WatchNotice) => void): WatchHandle {
    return super.watch(request, (notice) => {
      if (notice.kind !== "events") return onNotice(notice);
      const events = notice.events.map((event) => {
        const segment = new Uint8Array(4 * 1024 * 1024);
        segment.set(event.kv.value, 64);
        const value = segment.subarray(64, 64 + event.kv.value.length);
        return { ...event, kv: { ...event.kv, value } };
      });
      onNotice({ ...notice, events });
    });
  }
}

async function startCache(store: MemoryStore): Promise<WatchCache> {
  const cache = new WatchCache({
    store,
    clock: new HandClock(),
    log: () => {},
    ringCapacity: 16,
    watcherCapacity: 16,
    consistentReads: "applied",
    indexes: {},
  });
  await cache.start();
  return cache;
}

Deno.test("watch cache: an object written by another server retains only its own bytes", async () => {
  const store = new ViewingStore();
  const cache = await startCache(store);
  const key = "/registry/configmaps/default/a";
  const value = encodeUtf8('{"kind":"ConfigMap","apiVersion":"v1","metadata":{"name":"a"}}');
  await store.put({ kind: "put", key: encodeKey(key), value });
  assert(await cache.waitFresh());
  const stored = cache.cache("/registry/configmaps/").get(key)!;
  assert.deepEqual(stored.value, value);
  assert.equal(stored.value.buffer.byteLength, value.length);
  cache.close();
});

Deno.test("watch cache: old versions of a watched object retain only their stored bytes", async () => {
  const store = new MemoryStore();
  const watchCache = await startCache(store);
  const cache = watchCache.cache("/registry/configmaps/");
  const selection = { keyPrefix: cache.prefix };
  cache.watch({ kind: "state" }, { selection, wantsBookmarks: false });
  const key = `${cache.prefix}default/a`;
  const write = async (value: string) => {
    const draft = { kind: "ConfigMap", apiVersion: "v1", metadata: { name: "a" }, data: { value } };
    await store.put({
      kind: "put",
      key: encodeKey(key),
      value: encodeUtf8(JSON.stringify(draft)),
    });
    assert(await watchCache.waitFresh());
    const stored = cache.get(key)!;
    return { stored, object: stored.object };
  };
  const versions = [await write("1"), await write("2"), await write("3")];
  cache.trimHistory();
  assert.deepEqual(versions.map(({ stored, object }) => stored.object === object), [
    false,
    false,
    true,
  ]);
  assert.deepEqual(versions[0].stored.object, versions[0].object);
  watchCache.close();
});

Deno.test("watch cache: large objects stay decoded only for components that hold them", async () => {
  const store = new MemoryStore();
  const watchCache = await startCache(store);
  const cache = watchCache.cache("/registry/configmaps/");
  const data = { value: "a".repeat(LARGE_BYTES) };
  for (let name = 0; name < 10; name++) {
    const draft = { kind: "ConfigMap", apiVersion: "v1", metadata: { name: `${name}` }, data };
    const key = encodeKey(`${cache.prefix}default/${name}`);
    await store.put({ kind: "put", key, value: encodeUtf8(JSON.stringify(draft)) });
  }
  assert(await watchCache.waitFresh());
  const [read, held, ...others] = cache.select({ keyPrefix: cache.prefix });
  const before = [read.object, held.shared];
  for (const other of others) assert(!other.isUnreadable);
  assert.deepEqual([read.object === before[0], held.object === before[1]], [false, true]);
  assert.deepEqual(read.object, before[0]);
  assert.equal(others[0].at(99).object.metadata.resourceVersion, "99");
  watchCache.close();
});
