import assert from "node:assert/strict";
import fc from "fast-check";
import { sharedDocument, shareLeaves } from "../../api/field_documents.ts";
import { deepFreeze } from "../../api/json_values.ts";
import { encodeStored } from "../cache/stored_bytes.ts";
import { deltaOf, draftOf } from "./draft_delta.ts";
import { readOwn } from "./own_reading.ts";

const name = fc.constantFrom("a", "b", "0", "__proto__", "constructor", "fieldsV1", '"}\\', "ü");
const { value: json } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 4 },
    fc.constantFrom(0, 1, "", "a", '"fieldsV1":{', null, false),
    fc.array(tie("value"), { maxLength: 3 }),
    fc.dictionary(name, tie("value"), { maxKeys: 3 }),
  ),
}));
const members = fc.dictionary(name, json, { maxKeys: 3 });
const entry = fc.record({ manager: name, fieldsV1: members }, { requiredKeys: [] });
const objects = fc.record({
  metadata: fc.record({
    labels: fc.dictionary(name, fc.constantFrom("", '"fieldsV1":{')),
    managedFields: fc.array(entry, { maxLength: 3 }),
  }, { requiredKeys: [] }),
  spec: members,
  status: members,
}, { requiredKeys: ["metadata"] });

const copy = (value: unknown) => JSON.parse(JSON.stringify(value));

function withSharedDocuments(object: unknown) {
  const draft = copy(object);
  for (const one of draft.metadata.managedFields ?? []) {
    const { fieldsV1: fields } = one;
    if (fields) one.fieldsV1 = sharedDocument(JSON.stringify(fields), () => shareLeaves(fields));
  }
  return draft;
}

Deno.test("a draft is rebuilt from its differences to any base", () => {
  const check = (sent: object, before: object | undefined) => {
    const [draft, base] = [withSharedDocuments(sent), before && withSharedDocuments(before)];
    const rebuilt = draftOf(copy(deltaOf(draft, base)), before && deepFreeze(copy(before)));
    assert.deepEqual(copy(rebuilt), copy(sent));
    assert(!Object.isFrozen(rebuilt) && !Object.isFrozen(rebuilt.metadata));
  };
  const bases = fc.option(objects, { nil: undefined });
  fc.assert(fc.property(objects, bases, check), { numRuns: 2000 });
});

Deno.test("a rebuilt draft shares its unchanged parts with the base", () => {
  const base = { metadata: {}, spec: { list: [{ a: 1 }, { a: 2 }] }, status: { phase: "a" } };
  const draft = { ...copy(base), spec: { list: [{ a: 1 }, { a: 3 }] } };
  const rebuilt = draftOf(copy(deltaOf(draft, base)), base);
  assert(rebuilt.status === base.status && rebuilt.spec.list[0] === base.spec.list[0]);
  assert.deepEqual(copy(rebuilt), draft);
});

Deno.test("bytes of this process are read as JSON.parse reads them", () => {
  const check = (object: object) => {
    const draft = { kind: "Widget", apiVersion: "example.com/v1", ...withSharedDocuments(object) };
    const { value, layout } = encodeStored(draft);
    assert.equal(JSON.stringify(readOwn(value, layout!)), new TextDecoder().decode(value));
  };
  fc.assert(fc.property(objects, check), { numRuns: 2000 });
});
