import assert from "node:assert/strict";
import { forgetLargeEncodings } from "./large_encodings.ts";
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

Deno.test("a settled version has its bytes until it is decoded, and then only its object", () => {
  const { key, value } = written(10);
  const stored = new StoredObject(key, value, 7);
  stored.settle();
  assert(stored.value === value);
  const { object } = stored;
  assert(stored.value !== value);
  assert.deepEqual(stored.protobuf, value);
  assert.deepEqual(stored.at(8).protobuf, value);
  stored.release();
  assert(stored.object === object);
});

Deno.test("decoded objects share equal managed fields, and retain none of their own bytes", () => {
  const managedFields = [{
    manager: "m",
    operation: "Update" as const,
    fieldsV1: { "f:data": {} },
  }];
  const [first, second] = ["a", "b"].map((name) => {
    const metadata = { namespace: "default", name, managedFields };
    const value = encodeStored({ apiVersion: "v1", kind: "ConfigMap", metadata }, true).slice();
    const stored = new StoredObject(`/registry/configmaps/default/${name}`, value, 7);
    const original = value.slice();
    stored.settle();
    const { object } = stored;
    value.fill(0);
    assert.deepEqual(stored.protobuf, original);
    return object.metadata.managedFields;
  });
  assert(first === second);
  assert.equal(first![0].manager, "m");
});

Deno.test("only the encodings of large objects are shared between readers", () => {
  const small = written(10);
  assert(small.json !== small.json);
  const large = written(LARGE_BYTES);
  const { json } = large;
  assert(large.json === json);
  forgetLargeEncodings();
  assert(large.json !== json);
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
