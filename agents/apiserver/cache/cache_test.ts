/** Compares the parts of the watch cache with simple models. */
import assert from "node:assert/strict";
import fc from "fast-check";
import {
  customResourceDefinitions,
  deployments,
  storageVersionMigrations,
} from "../../api/resources.ts";
import { prefixOfKey, spliceResourceVersion, storagePrefix } from "../registry.ts";
import { encodeStored } from "./stored_bytes.ts";
import { ChangeRing } from "./change_ring.ts";
import { OrderedKeys } from "./ordered_keys.ts";
import { ResourceCache } from "./resource_cache.ts";
import type { StateReader } from "./state_reader.ts";
import { type Change, ObjectEvent, StoredObject } from "./stored_object.ts";

const keyOf = (n: number) => `/registry/pods/ns${n % 3}/p${n}`;

Deno.test("ordered keys: behave like a sorted set", () => {
  const command = fc.record({
    kind: fc.constantFrom("add", "remove", "read"),
    key: fc.nat(30).map(keyOf),
  });
  fc.assert(fc.property(fc.array(command, { maxLength: 80 }), (commands) => {
    const keys = new OrderedKeys();
    const model = new Set<string>();
    for (const { kind, key } of [...commands, { kind: "read", key: keyOf(1) }]) {
      if (kind === "add" && !model.has(key)) {
        keys.add(key);
        model.add(key);
      } else if (kind === "remove" && model.delete(key)) keys.remove(key);
      else if (kind === "read") {
        const prefix = "/registry/pods/ns1/";
        const seen: string[] = [];
        keys.visit(prefix, key, (found) => seen.push(found) > 0);
        const from = key > prefix ? key : prefix;
        const wanted = [...model].filter((one) => one.startsWith(prefix) && one >= from).sort();
        assert.deepEqual(seen, wanted);
        assert.equal(keys.countFrom(prefix, from), wanted.length);
      }
    }
  }));
});

Deno.test("watch cache: a state read in parts is unaffected by later changes", () => {
  const step = fc.record({
    kind: fc.constantFrom("put", "delete", "take", "begin"),
    key: fc.nat(12).map(keyOf),
    count: fc.integer({ min: 1, max: 5 }),
  });
  fc.assert(fc.property(fc.array(step, { minLength: 5, maxLength: 120 }), (steps) => {
    const prefix = "/registry/pods/";
    const options = { ringCapacity: 8, watcherCapacity: 8, revision: 0 };
    const cache = new ResourceCache({ prefix, ...options });
    const model = new Map<string, number>();
    const readers: { state: StateReader; read: StoredObject[]; expected: [string, number][] }[] =
      [];
    let revision = 0;
    for (const { kind, key, count } of steps) {
      revision++;
      if (kind === "put") {
        cache.put(
          new StoredObject(
            key,
            encodeStored({ kind: "Pod", apiVersion: "v1", metadata: {} }, false),
            revision,
          ),
        );
        model.set(key, revision);
      } else if (kind === "delete") {
        cache.delete(key, revision);
        model.delete(key);
      } else if (kind === "begin") {
        const expected = [...model].sort(([a], [b]) => a < b ? -1 : 1);
        readers.push({ state: cache.read(prefix), read: [], expected });
      } else for (const reader of readers) reader.read.push(...reader.state.take(count));
    }
    for (const { state, read, expected } of readers) {
      read.push(...state.take(100));
      assert.deepEqual(read.map((stored) => [stored.key, stored.revision]), expected);
      assert.equal(state.left, 0);
    }
  }));
});

Deno.test("change ring: replays the retained changes, and reports lost ones", () => {
  const change = (revision: number): Change => ({
    revision,
    event: new ObjectEvent("ADDED", new StoredObject("k", new Uint8Array(), revision)),
    previous: null,
  });
  fc.assert(fc.property(
    fc.array(fc.integer({ min: 1, max: 3 }), { maxLength: 40 }),
    fc.integer({ min: 1, max: 8 }),
    fc.nat(130),
    (steps, capacity, from) => {
      const ring = new ChangeRing(capacity, 5);
      const all: number[] = [];
      let revision = 5;
      for (const step of steps) {
        revision += step;
        ring.push(change(revision));
        all.push(revision);
      }
      const lost = all.slice(0, Math.max(0, all.length - capacity));
      const floor = lost.length === 0 ? 5 : lost[lost.length - 1];
      const seen: number[] = [];
      const isWhole = ring.replayAfter(from, (found) => seen.push(found.revision));
      assert.equal(isWhole, from >= floor);
      if (isWhole) assert.deepEqual(seen, all.filter((one) => one > from));
    },
  ));
});

Deno.test("change ring: trimming retains the newest changes within the limit, and all since the last trim", () => {
  const bytes = new Uint8Array(100);
  const step = fc.oneof(fc.constant("trim" as const), fc.constant("push" as const));
  fc.assert(fc.property(
    fc.array(step, { maxLength: 60 }),
    fc.integer({ min: 1, max: 12 }),
    fc.integer({ min: 0, max: 600 }),
    (steps, capacity, limit) => {
      const ring = new ChangeRing(capacity, 0);
      let kept: number[] = [];
      let revision = 0;
      let lastTrim = 0;
      for (const kind of steps) {
        if (kind === "push") {
          revision++;
          const event = new ObjectEvent("ADDED", new StoredObject("k", bytes, revision));
          ring.push({ revision, event, previous: null });
          kept = [...kept, revision].slice(-capacity);
        } else {
          ring.trim(limit);
          const most = Math.floor(limit / bytes.length);
          const fitting = new Set(most === 0 ? [] : kept.slice(-most));
          kept = kept.filter((one) => fitting.has(one) || one > lastTrim);
          lastTrim = revision;
        }
        const seen: number[] = [];
        assert(ring.replayAfter(ring.floor, (found) => seen.push(found.revision)));
        assert.deepEqual(seen, kept);
        assert.equal(ring.floor, revision - kept.length);
      }
    },
  ));
});

Deno.test("change ring: changes expire after five trims, except the last 100", () => {
  const ring = new ChangeRing(10_000, 0);
  let revision = 0;
  const minute = (changes: number) => {
    for (let i = 0; i < changes; i++) {
      const event = new ObjectEvent("ADDED", new StoredObject("k", new Uint8Array(1), ++revision));
      ring.push({ revision, event, previous: null });
    }
    ring.trim(Infinity);
    return ring.floor;
  };
  assert.deepEqual(
    [60, 60, 60, 60, 60, 60, 60, 0, 0, 0, 0, 0, 0].map(minute),
    [0, 0, 0, 0, 0, 60, 120, 180, 240, 300, 320, 320, 320],
  );
  // The revisions of a restored store can be lower than those of earlier trims.
  ring.reset(revision = 0);
  assert.deepEqual([200, 0, 0, 0, 0, 0].map(minute), [0, 0, 0, 0, 0, 100]);
});

Deno.test("stored object: bytes with an inserted resourceVersion decode to the object", () => {
  fc.assert(fc.property(fc.jsonValue({ maxDepth: 3 }), fc.string(), (data, name) => {
    const draft = { apiVersion: "v1", kind: "ConfigMap", metadata: { name }, data };
    const value = encodeStored({ ...draft, metadata: { name, resourceVersion: "3" } }, false);
    const read = JSON.parse(new TextDecoder().decode(spliceResourceVersion(value, 42)!));
    const metadata = { name, resourceVersion: "42" };
    assert.deepEqual(read, JSON.parse(JSON.stringify({ ...draft, metadata })));
    assert.equal(read.metadata.resourceVersion, "42");
    assert.equal(read.metadata.name, name);
  }));
});

Deno.test("stored object: reads bytes with members in another order", () => {
  const text = '{"data":{"metadata":"{"},"metadata":{"name":"a"},"kind":"ConfigMap"}';
  const { json } = new StoredObject("/registry/configmaps/a", new TextEncoder().encode(text), 7);
  const read = JSON.parse(new TextDecoder().decode(json));
  assert.deepEqual(read.metadata, { name: "a", resourceVersion: "7" });
});

Deno.test("storage keys: contain the prefix of their resource", () => {
  const cases: [string, string | null][] = [
    ["/registry/pods/default/a", "/registry/pods/"],
    ["/registry/services/specs/default/a", "/registry/services/specs/"],
    ["/registry/minions/n1", "/registry/minions/"],
    ["/registry/example.com/widgets/default/a", "/registry/example.com/widgets/"],
    ["/other/a", null],
    ["/registry/pods", null],
  ];
  for (const [key, prefix] of cases) assert.equal(prefixOfKey(key), prefix, key);
});

Deno.test("storage keys: contain the group only for custom resources and API registrations", () => {
  const widgets = { group: "example.com", plural: "widgets" };
  const rows = [deployments, storageVersionMigrations, customResourceDefinitions, widgets];
  assert.deepEqual(rows.map(storagePrefix), [
    "/registry/deployments/",
    "/registry/storageversionmigrations/",
    "/registry/apiextensions.k8s.io/customresourcedefinitions/",
    "/registry/example.com/widgets/",
  ]);
});
