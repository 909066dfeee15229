/** Tests of the parts and encodings that cached objects share and retain. */
import assert from "node:assert/strict";
import { sharedDocument } from "../../api/field_documents.ts";
import { encodeUtf8 } from "../../api/text/utf8.ts";
import { ResourceCache } from "./resource_cache.ts";
import { StoredObject } from "./stored_object.ts";
import { rememberTemplate, shareWithTemplate } from "./templates.ts";

const PREFIX = "/registry/pods/";
const newCache = (ringCapacity: number) =>
  new ResourceCache({ prefix: PREFIX, ringCapacity, watcherCapacity: 1, revision: 0 });

function draftOf(name: string, field = "f:spec") {
  const fieldsV1 = sharedDocument(`{"${field}":{}}`, () => ({ [field]: Object.freeze({}) }));
  return {
    metadata: { name, managedFields: [{ fieldsV1 }] },
    spec: { containers: [{ name: "same" }, { name }] },
  };
}

function put(cache: ResourceCache, draft: ReturnType<typeof draftOf>, revision: number) {
  const [key, value] = [PREFIX + draft.metadata.name, encodeUtf8(JSON.stringify(draft))];
  const stored = new StoredObject(key, value, revision, draft);
  cache.put(stored);
  return stored;
}

Deno.test("templates: a new object shares parts with the last one that has its fields", () => {
  const cache = newCache(10);
  const [first, second, other] = [draftOf("a"), draftOf("b"), draftOf("c", "f:other")];
  rememberTemplate(put(cache, first, 1).key, first);
  shareWithTemplate(cache, second);
  shareWithTemplate(cache, other);
  assert.deepEqual(second, draftOf("b"));
  assert.equal(second.spec.containers[0], first.spec.containers[0]);
  assert.notEqual(other.spec.containers[0], first.spec.containers[0]);
});
