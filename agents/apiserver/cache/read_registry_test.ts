/** Tests that the registry is read in pages of limited size. */
import assert from "node:assert/strict";
import { MemoryStore } from "../../../tests/fakes/memory_store.ts";
import { encodeKey } from "../registry.ts";
import { readRegistry } from "./read_registry.ts";

Deno.test("registry: a page of large values ends at 16 MiB, and no key is skipped", async () => {
  const store = new MemoryStore();
  const keys = Array.from({ length: 20 }, (_, at) => encodeKey(`/registry/secrets/a/${10 + at}`));
  for (const key of keys) await store.put({ kind: "put", key, value: new Uint8Array(2 ** 20) });
  const sizes: number[] = [];
  const { kvs } = await readRegistry({
    async range(request) {
      const response = await store.range(request);
      if (response.kind === "range" && response.kvs.length > 0) sizes.push(response.kvs.length);
      return response;
    },
  });
  assert.deepEqual(sizes, [16, 4]);
  assert.deepEqual(kvs.map(({ key }) => key), keys);
});

Deno.test("registry: Events are counted, and the keys on both sides of them are read", async () => {
  const store = new MemoryStore();
  const keys = ["events.example.com/things/a", "events/a/1", "events/b/2", "events0/a", "pods/a/b"]
    .map((name) => encodeKey(`/registry/${name}`));
  for (const key of keys) await store.put({ kind: "put", key, value: new Uint8Array(1) });
  const { eventCount, kvs } = await readRegistry(store);
  assert.equal(eventCount, 2);
  assert.deepEqual(kvs.map(({ key }) => key), keys.toSpliced(1, 2));
});
