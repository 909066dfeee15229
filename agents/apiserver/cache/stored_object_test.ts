import assert from "node:assert/strict";
import { encodeStored } from "./stored_bytes.ts";
import { LARGE_BYTES, StoredObject } from "./stored_object.ts";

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
