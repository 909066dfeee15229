/**
 * Tests of JSON patch and merge patch: the examples of the RFCs, and differences of upstream's
 * library.
 */
import assert from "node:assert/strict";
import fc from "fast-check";
import { applyJsonPatch } from "./json_patch.ts";
import { applyMergePatch } from "./merge_patch.ts";
import type { Json, PatchOutcome } from "./outcome.ts";
import { applyStrategicMergePatch } from "./strategic_merge.ts";

function patched(outcome: PatchOutcome): Json {
  assert.equal(outcome.kind, "patched", JSON.stringify(outcome));
  return outcome.kind === "patched" ? outcome.value : undefined;
}

Deno.test("merge patch: follows the examples of RFC 7386", () => {
  const cases: readonly [Json, Json, Json][] = [
    [{ a: "b" }, { a: "c" }, { a: "c" }],
    [{ a: "b" }, { b: "c" }, { a: "b", b: "c" }],
    [{ a: "b" }, { a: null }, {}],
    [{ a: "b", b: "c" }, { a: null }, { b: "c" }],
    [{ a: ["b"] }, { a: "c" }, { a: "c" }],
    [{ a: { b: "c" } }, { a: { b: "d", c: null } }, { a: { b: "d" } }],
    [{ a: [{ b: "c" }] }, { a: [1] }, { a: [1] }],
    [{ e: null }, { a: 1 }, { e: null, a: 1 }],
    [{}, { a: { bb: { ccc: null } } }, { a: { bb: {} } }],
    [{ a: [1] }, { a: [{ b: null, c: 1 }, null] }, { a: [{ c: 1 }, null] }],
  ];
  for (const [target, patch, expected] of cases) {
    assert.deepEqual(patched(applyMergePatch(target, patch)), expected);
  }
  assert.equal(applyMergePatch({}, []).kind, "malformed");
});

Deno.test("merge patch: treats a key named __proto__ as data", () => {
  const patch = JSON.parse('{"__proto__":{"polluted":true}}');
  const result = patched(applyMergePatch({}, patch));
  assert.equal(({} as Json).polluted, undefined);
  assert.ok(Object.hasOwn(result, "__proto__"));
});

Deno.test("JSON patch: follows RFC 6902", () => {
  const cases: readonly [Json, Json, Json][] = [
    [{ foo: "bar" }, [{ op: "add", path: "/baz", value: "q" }], { foo: "bar", baz: "q" }],
    [{ foo: ["a", "b"] }, [{ op: "add", path: "/foo/1", value: "x" }], { foo: ["a", "x", "b"] }],
    [{ foo: ["a"] }, [{ op: "add", path: "/foo/-", value: "x" }], { foo: ["a", "x"] }],
    [{ a: 1, b: 2 }, [{ op: "remove", path: "/a" }], { b: 2 }],
    [{ a: [1, 2] }, [{ op: "remove", path: "/a/0" }], { a: [2] }],
    [{ a: 1 }, [{ op: "replace", path: "/a", value: 3 }], { a: 3 }],
    [{ a: { b: 1 } }, [{ op: "move", from: "/a/b", path: "/c" }], { a: {}, c: 1 }],
    [{ a: [1, 2, 3] }, [{ op: "move", from: "/a/0", path: "/a/2" }], { a: [2, 3, 1] }],
    [{ a: { b: 1 } }, [{ op: "copy", from: "/a", path: "/c" }], { a: { b: 1 }, c: { b: 1 } }],
    [{ "a/b": { "~": 1 } }, [{ op: "replace", path: "/a~1b/~0", value: 2 }], { "a/b": { "~": 2 } }],
    [{ a: 1 }, [{ op: "test", path: "/a", value: 1 }], { a: 1 }],
  ];
  for (const [document, patch, expected] of cases) {
    const before = structuredClone(document);
    assert.deepEqual(patched(applyJsonPatch(document, patch)), expected);
    assert.deepEqual(document, before);
  }
});

Deno.test("JSON patch: accepts the same patches as the API server's library", () => {
  const document = { a: 1, l: [1, 2, 3], m: { n: null } };
  const cases: readonly [Json, Json][] = [
    [{ op: "replace", path: "/b", value: 2 }, { ...document, b: 2 }],
    [{ op: "replace", path: "/l/-1", value: 4 }, { ...document, l: [1, 2, 4] }],
    [{ op: "remove", path: "/l/-3" }, { ...document, l: [2, 3] }],
    [{ op: "add", path: "/l/-1", value: 4 }, { ...document, l: [1, 2, 3, 4] }],
    [{ op: "add", path: "/l/-4", value: 0 }, { ...document, l: [0, 1, 2, 3] }],
    [{ op: "add", path: "/a" }, { ...document, a: null }],
    [{ op: "copy", from: "/x", path: "/a" }, { ...document, a: null }],
    [{ op: "test", path: "/x", value: null }, document],
    [{ op: "test", path: "/m/x" }, document],
    [{ op: "replace", path: "", value: { b: 1 } }, { b: 1 }],
  ];
  for (const [operation, expected] of cases) {
    const result = patched(applyJsonPatch(document, [operation]));
    assert.deepEqual(result, expected, JSON.stringify(operation));
  }
});

Deno.test("JSON patch: errors name the reason", () => {
  const cases: readonly [Json, string, RegExp][] = [
    [[{ op: "remove", path: "/x" }], "unappliable", /nonexistent key: x/],
    [[{ op: "replace", path: "/x/y", value: 1 }], "unappliable", /missing path: \/x\/y/],
    [[{ op: "replace", path: "/l/1", value: 1 }], "unappliable", /invalid index: 1/],
    [[{ op: "replace", path: "", value: 1 }], "unappliable", /must be object or array/],
    [[{ op: "test", path: "/a", value: 2 }], "unappliable", /testing value \/a failed/],
    [[{ op: "add", path: "/l/5", value: 1 }], "unappliable", /invalid index: 5/],
    [[{ op: "add", path: "/l/-3", value: 1 }], "unappliable", /invalid index: -3/],
    [[{ op: "add", path: "/q/w", value: 1 }], "unappliable", /missing path/],
    [[{ op: "add", path: "", value: {} }], "unappliable", /missing path/],
    [[{ op: "add", value: {} }], "unappliable", /missing path field/],
    [[{ op: "move", from: "/l", path: "/l/0" }], "unappliable", /missing destination path/],
    [[{ op: "grow", path: "/a" }], "unappliable", /Unexpected kind: grow/],
    [[{ op: "add", path: 1, value: 1 }], "malformed", /a path that is not a string/],
    [[1], "malformed", /must be an object/],
    [{}, "malformed", /must be an array/],
  ];
  for (const [patch, kind, message] of cases) {
    const outcome = applyJsonPatch({ a: 1, l: [1] }, patch);
    assert.equal(outcome.kind, kind, JSON.stringify(patch));
    assert.match(outcome.kind === "patched" ? "" : outcome.message, message);
  }
});

Deno.test("patches: no document makes the functions throw", () => {
  fc.assert(fc.property(fc.jsonValue(), fc.jsonValue(), (document, patch) => {
    applyJsonPatch(document, [patch]);
    applyMergePatch(document, patch);
    applyStrategicMergePatch("io.k8s.api.core.v1.Pod", document, patch);
  }));
});
