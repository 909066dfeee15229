/** Tests of shared `fieldsV1` documents: they behave as plain JSON wherever they are read. */
import assert from "node:assert/strict";
import fc from "fast-check";
import { documentText, formsOf, lazyDocument } from "./field_documents.ts";
import { copyJson } from "./json_values.ts";
import { isDeeperThan } from "./nesting.ts";
import { formatFields, parseFields } from "./patch/apply/field_set.ts";
import { applyJsonPatch } from "./patch/json_patch.ts";
import { decodeObject } from "./schema/protobuf.ts";
import { encodeObject } from "./schema/protobuf_encode.ts";

const TREE = { "f:data": { ".": {}, 'f:a"é': {}, "f:b": {} } };
const shared = () => formatFields(parseFields(TREE)!);
const objectWith = (fieldsV1: object) => ({
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { managedFields: [{ manager: "m", fieldsV1 }] },
});

Deno.test("field documents: equal ones are one frozen tree with the text of JSON.stringify", () => {
  assert.equal(shared(), shared());
  assert.deepEqual(shared(), TREE);
  assert(Object.isFrozen(shared()) && Object.isFrozen(shared()["f:data"]));
  assert.equal(documentText(shared()), JSON.stringify(TREE));
});

Deno.test("field documents: a copy and a protobuf body share one, but not a client's tree", () => {
  const fieldsOf = (object: ReturnType<typeof objectWith>) =>
    object.metadata.managedFields[0].fieldsV1;
  const document = shared();
  assert.equal(fieldsOf(copyJson(objectWith(document))), document);
  assert.notEqual(fieldsOf(copyJson(objectWith(TREE))), TREE);
  const decoded = decodeObject(encodeObject("io.k8s.api.core.v1.ConfigMap", objectWith(TREE)));
  assert(decoded.kind === "ok");
  assert.equal(decoded.value.metadata.managedFields[0].fieldsV1, document);
});

Deno.test("field documents: a JSON patch changes only the place that it names", () => {
  const path = "/metadata/managedFields/0/fieldsV1/f:data/f:b/f:c";
  const outcome = applyJsonPatch(objectWith(shared()), [{ op: "add", path, value: {} }]);
  const changed = { "f:data": { ...TREE["f:data"], "f:b": { "f:c": {} } } };
  assert.deepEqual(outcome, { kind: "patched", value: objectWith(changed) });
  assert.deepEqual(shared(), TREE);
});

Deno.test("field documents: one has the depth of its tree, and is not parsed to count it", () => {
  const name = fc.string({ unit: fc.constantFrom(...'{}[]"\\a') });
  fc.assert(fc.property(fc.dictionary(name, fc.jsonValue({ maxDepth: 4 })), (tree) => {
    const document = lazyDocument(JSON.stringify(tree), Object.keys(tree));
    for (let levels = 0; levels < 12; levels++) {
      assert.equal(
        isDeeperThan(objectWith(document), levels),
        isDeeperThan(objectWith(tree), levels),
      );
    }
    assert.equal(formsOf(document)!.tree, null);
  }));
});
