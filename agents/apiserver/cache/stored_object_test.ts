import assert from "node:assert/strict";
import { encodeStored } from "./stored_bytes.ts";
import { LARGE_BYTES, StoredObject } from "./stored_object.ts";

function written(size: number): StoredObject {
  const metadata = { name: "one", namespace: "default" };
  const draft = { apiVersion: "v1", kind: "ConfigMap", metadata, data: { a: "ä".repeat(size) } };
  const value = encodeStored(draft, true).slice();
  return new StoredObject("/registry/configmaps/default/one", value, 7, draft);
}

Deno.test("a replaced version has the same bytes and object, also after its release", () => {
  for (const size of [10, 2000, LARGE_BYTES]) {
    const stored = written(size);
    const { json, object, value } = stored;
    stored.supersede();
    stored.release();
    assert.equal(stored.size, value.length);
    assert.equal(stored.value === value, size !== 2000, "only medium bytes are freed");
    assert.deepEqual(stored.protobuf, value);
    assert.deepEqual(stored.json, json);
    stored.release();
    assert.deepEqual(JSON.parse(JSON.stringify(stored.object)), JSON.parse(JSON.stringify(object)));
  }
});

Deno.test("a replaced version keeps the bytes whose length a list has counted", () => {
  const stored = written(2000);
  const { value } = stored;
  stored.itemBytes = value.length;
  stored.supersede();
  assert(stored.value === value);
});

Deno.test("a large object that a component holds is not decoded again after its release", () => {
  const metadata = { namespace: "default", name: "large" };
  const data = { value: "a".repeat(LARGE_BYTES) };
  const value = encodeStored({ apiVersion: "v1", kind: "ConfigMap", metadata, data }, true);
  const stored = new StoredObject("/registry/configmaps/default/large", value, 7);
  const held = stored.shared;
  stored.release();
  assert(stored.shared === held);
  assert(stored.object !== held);
  assert.deepEqual(stored.object, held);
});
