/** Tests of the comparison and the merge of fields. */
import assert from "node:assert/strict";
import fc from "fast-check";
import type { KubeObject } from "../../../api/meta.ts";
import { applyJsonPatch } from "../../../api/patch/json_patch.ts";
import { applyMergePatch } from "../../../api/patch/merge_patch.ts";
import { changedFields, jsonPatchOf, mergeFields, mergePatchOf } from "./fields.ts";
import { changesSince, editedObject, REVISION } from "./object_state.ts";

const named = (...names: string[]) => names.map((name) => ({ name }));
const plain = (value: unknown) => JSON.parse(JSON.stringify(value));

const key = fc.constantFrom("a", "b", "constructor", "__proto__");
const { map } = fc.letrec((tie) => ({
  value: fc.oneof({ maxDepth: 3 }, fc.constantFrom(1, "1", "", false), tie("map"), tie("list")),
  map: fc.array(fc.tuple(key, tie("value")), { maxLength: 3 }).map(Object.fromEntries),
  list: fc.array(fc.oneof(key, fc.record({ name: key, value: tie("value") })), { maxLength: 3 }),
}));
const object = map.map(plain);

Deno.test("the changed fields have both values, and items are matched by name", () => {
  const from = { containers: [{ name: "c", image: "a:2" }], args: ["x"], order: named("a", "b") };
  const to = { containers: [...named("b"), { name: "c", image: "a:1" }], args: ["y"], all: {} };
  assert.deepEqual(changedFields(from, { ...to, order: named("b", "a") }), [
    ["containers[c].image", "a:2", "a:1"],
    ["containers[b].name", undefined, "b"],
    ["args[0]", "x", "y"],
    ["order[0].name", "a", "b"],
    ["order[1].name", "b", "a"],
    ["all", undefined, {}],
  ]);
});

Deno.test("the server's merge of a patch gives the edited object", () => {
  fc.assert(fc.property(object, object, (from, to) => {
    const patched = applyMergePatch(from, plain(mergePatchOf(from, to)));
    assert.deepEqual(plain(patched), { kind: "patched", value: to });
  }));
});

Deno.test("the server's result of a JSON patch is the edited object, with its nulls", () => {
  const json = fc.dictionary(fc.constantFrom("a", "b/c", "~1"), fc.jsonValue({ maxDepth: 2 }));
  fc.assert(fc.property(json.map(plain), json.map(plain), (from, to) => {
    const patched = applyJsonPatch(from, jsonPatchOf(from, to));
    assert.deepEqual(plain(patched), { kind: "patched", value: to });
  }));
  assert.deepEqual(changedFields({ a: null }, { b: null }), [
    ["a", null, undefined],
    ["b", undefined, null],
  ]);
});

Deno.test("a merge has each change of the winner, and of both sides if they have no conflict", () => {
  fc.assert(fc.property(object, object, object, (base, own, theirs) => {
    assert.deepEqual(mergeFields({ base, own, theirs: base }, "theirs").value, own);
    assert.deepEqual(mergeFields({ base, own: base, theirs }, "own").value, theirs);
    const { conflicts, value } = mergeFields({ base, own, theirs }, "own");
    for (const side of conflicts.length === 0 ? [own, theirs] : [own]) {
      const lost = changedFields(side, value).map(([path]) => path);
      const leaves = changedFields(base, side).filter(([, , set]) =>
        set && typeof set !== "object"
      );
      // Paths with an index depend on the other items.
      assert.deepEqual(leaves.filter(([path]) => lost.includes(path) && !/\[\d/.test(path)), []);
    }
  }));
});

Deno.test("a merge keeps the order of both lists, and reports a removal that meets a change", () => {
  const base = { env: named("a", "b", "c"), probe: { port: 1 } };
  const own = { env: named("a", "mine", "b") };
  const theirs = { env: named("theirs", "a", "b", "c"), probe: { port: 2 } };
  const env = named("theirs", "a", "mine", "b");
  const conflicts = [["probe", undefined, { port: 2 }]];
  assert.deepEqual(mergeFields({ base, own, theirs }, "own"), { value: { env }, conflicts });
  assert.deepEqual(mergeFields({ base, own, theirs }, "theirs").value, { env, probe: { port: 2 } });
});

const MANIFEST = { apiVersion: "v1", kind: "A", metadata: { name: "a" }, spec: { size: 1 } };
const STORED: KubeObject = {
  ...MANIFEST,
  metadata: { name: "a", namespace: "b", uid: "u", annotations: { [REVISION]: "1" } },
  status: { ready: 1 },
};

Deno.test("the status and its equivalents are not among the changes of others", () => {
  const metadata = { name: "a", namespace: "b", uid: "u", resourceVersion: "2", generation: 2 };
  const spec = { size: 2, renewTime: "now", status: "on" };
  assert.deepEqual(changesSince(STORED, { ...MANIFEST, metadata, spec }), [
    ["spec.size", 1, 2],
    ["spec.status", undefined, "on"],
  ]);
});

Deno.test("a manifest removes no field of the server, and can't name another object", () => {
  assert.deepEqual(editedObject(STORED, MANIFEST), STORED);
  assert.deepEqual(editedObject(STORED, { ...MANIFEST, status: {} }).status, {});
  const elsewhere = { ...MANIFEST, metadata: { name: "a", namespace: "c" } };
  assert.throws(() => editedObject(STORED, elsewhere), /metadata.namespace must stay b/);
  for (const typed of [null, "text", []]) {
    assert.throws(() => editedObject(STORED, typed), /apiVersion must stay v1/);
  }
});
