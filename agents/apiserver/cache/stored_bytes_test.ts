/** Compares stored bytes that reuse parts of earlier ones with a full encoding. */
import assert from "node:assert/strict";
import fc from "fast-check";
import type { KubeObject } from "../../api/meta.ts";
import { formatFields, parseFields } from "../../api/patch/apply/field_set.ts";
import { sharedJson, SharedSpecs } from "./shared_specs.ts";
import { encodeStored, type Replaced, type StoredBytes } from "./stored_bytes.ts";
import { scaled } from "../../../tests/scale.ts";

/** Half of them have one byte per character. */
const texts = fc.oneof(fc.string(), fc.string({ unit: "grapheme" }));

function read({ value }: StoredBytes): KubeObject {
  return JSON.parse(new TextDecoder().decode(value));
}

Deno.test("stored bytes: the same with and without a known spec", () => {
  const specs = new SharedSpecs();
  fc.assert(fc.property(
    fc.dictionary(fc.string(), fc.jsonValue(), { minKeys: 1 }),
    texts,
    texts,
    (content, name, phase) => {
      const metadata = { name };
      const draft = () => ({
        kind: "Pod",
        apiVersion: "v1",
        metadata,
        spec: content,
        status: { phase },
      });
      const { value: plain } = encodeStored(draft());
      specs.add(JSON.stringify(content), content);
      assert.deepEqual(encodeStored(draft(), { spec: sharedJson(content) }).value, plain);
      if (Object.hasOwn(content, "nodeName")) return;
      const object = draft();
      const before = { ...encodeStored(object), object };
      const bound = () => ({ ...object, spec: { ...content, nodeName: name } });
      assert.deepEqual(encodeStored(bound(), { before }).value, encodeStored(bound()).value);
    },
  ));
});

/** Changes of an object; everything else is shared with the previous version. */
const changes = fc.oneof(
  fc.record({ status: fc.option(fc.jsonValue(), { nil: undefined }) }),
  fc.record({ phase: texts }),
  fc.record({ condition: texts }),
  fc.record({ condition: texts, phase: texts }),
  fc.record({ condition: texts, replaces: fc.nat(2) }),
  fc.constant({ status: { phase: "p", conditions: [] } }),
  fc.record({ label: texts }),
  fc.record({ nodeName: texts }),
  fc.record({ extra: fc.option(fc.jsonValue(), { nil: undefined }) }),
  fc.constant({ forgets: "generation" }),
);

function changed(object: KubeObject, change: Record<string, unknown>): KubeObject {
  const draft: KubeObject = { ...object, metadata: { ...object.metadata } };
  if ("status" in change) draft.status = change.status as KubeObject["status"];
  if ("phase" in change) draft.status = { ...object.status, phase: change.phase };
  if ("condition" in change) draft.status = withCondition(draft.status, change.condition);
  if ("replaces" in change) {
    const { conditions } = draft.status!;
    conditions[Number(change.replaces) % conditions.length] = { type: "other" };
  }
  if ("extra" in change) draft.extra = change.extra;
  if ("label" in change) draft.metadata.labels = { label: String(change.label) };
  if ("forgets" in change) delete draft.metadata.generation;
  if ("nodeName" in change) draft.spec = { ...object.spec, nodeName: change.nodeName };
  return draft;
}

/** Adds a condition to a status, and shares the existing ones. */
function withCondition(status: KubeObject["status"], type: unknown): KubeObject["status"] {
  const before = status?.conditions;
  return { ...status, conditions: [...Array.isArray(before) ? before : [], { type }] };
}

Deno.test("stored bytes: reused parts match a full encoding after any number of changes", () => {
  const specs = new SharedSpecs();
  fc.assert(
    fc.property(texts, fc.array(changes, { maxLength: 12 }), (name, all) => {
      const spec = { containers: [{ name }] };
      specs.add(JSON.stringify(spec), spec);
      const metadata = { name, generation: 1 };
      let object: KubeObject = { kind: "Pod", apiVersion: "v1", metadata, spec };
      let before: Replaced = { ...encodeStored(object, { spec: sharedJson(spec) }), object };
      for (const change of all) {
        object = changed(object, change);
        const made = encodeStored(object, { spec: sharedJson(object.spec), before });
        assert.deepEqual(read(made), JSON.parse(JSON.stringify(object)));
        assertLayout(made);
        before = { ...made, object };
      }
    }),
    { numRuns: scaled(400) },
  );
});

/** Checks that the offsets are those of `spec` and `status`. */
function assertLayout({ value, layout }: StoredBytes): void {
  if (layout === null) return;
  const at = (start: number, text: string) =>
    assert.equal(new TextDecoder().decode(value.subarray(start, start + text.length)), text);
  at(layout.specAt, ',"spec":{');
  const front = new TextDecoder().decode(value.subarray(0, layout.statusAt));
  assert.equal("status" in JSON.parse(`${front}}`), false);
  if (layout.statusAt === value.length - 1) at(layout.statusAt, "}");
  else at(layout.statusAt, ',"status":');
}

Deno.test("stored bytes: unchanged parts are copied from the previous bytes", () => {
  const spec = { nodeName: "p" };
  new SharedSpecs().add(JSON.stringify(spec), spec);
  const object: KubeObject = { kind: "Pod", apiVersion: "v1", metadata: { name: "p" }, spec };
  const before = { ...encodeStored(object, { spec: sharedJson(spec) }), object };
  // Bytes that differ from the object show whether they were copied.
  for (let at = 0; at < before.value.length; at++) {
    if (before.value[at] === "p".charCodeAt(0) && before.value[at - 1] === '"'.charCodeAt(0)) {
      before.value[at] = "q".charCodeAt(0);
    }
  }
  const taken = { name: "q" };
  const status = { phase: "Running", message: "ä" };
  const reported = { ...object, metadata: { name: "p" }, status };
  assert.deepEqual(read(encodeStored(reported, { before })).metadata, taken);
  const first = { ...object, metadata: { name: "p" }, status: { phase: "p" } };
  const one = { ...encodeStored(first, { before }), object: first };
  one.value.set(new TextEncoder().encode('"q"'), one.value.lastIndexOf('"'.charCodeAt(0)) - 2);
  const second = { ...first, metadata: { name: "ä" } };
  assert.deepEqual(read(encodeStored(second, { before: one })).status, { phase: "q" });
  const labelled = { name: "p", labels: { app: "p" } };
  const made = read(encodeStored({ ...object, metadata: { ...labelled } }, { before }));
  assert.deepEqual([made.metadata, made.spec], [labelled, { nodeName: "q" }]);
  const bound = { ...object, metadata: { name: "p" }, spec: { ...spec, priority: 1 } };
  const third = read(encodeStored(bound, { before }));
  assert.deepEqual([third.metadata, third.spec], [taken, { nodeName: "q", priority: 1 }]);
});

Deno.test("stored bytes: managed fields are inserted where JSON.stringify has them", () => {
  const text = fc.oneof(texts, fc.constantFrom('"fieldsV1":0', "fieldsV1"));
  const entry = fc.record({
    manager: text,
    fieldsV1: text.map((name) => formatFields(parseFields({ [`f:${name}`]: {} })!)),
    subresource: text,
  }, { requiredKeys: [] });
  fc.assert(
    fc.property(fc.array(entry), fc.dictionary(text, text), (managedFields, labels) => {
      const metadata = { managedFields, labels };
      const draft = { kind: "Pod", apiVersion: "v1", metadata, spec: { fieldsV1: 0 } };
      const expected = JSON.stringify(draft);
      assert.equal(new TextDecoder().decode(encodeStored(draft).value), expected);
    }),
  );
});
