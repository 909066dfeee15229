/** Tests of a schema's CEL rules: ratcheting, free-form content and nulls. */
import assert from "node:assert/strict";
import type { Schema } from "./prune.ts";
import { SchemaRules } from "./rules.ts";

const TEXT: Schema = { type: "string" };
const OPEN: Schema = { "x-kubernetes-preserve-unknown-fields": true };
const object = (properties: Record<string, Schema>): Schema => ({ type: "object", properties });
const list = (items: Schema, more: Schema = {}): Schema => ({ type: "array", items, ...more });
const keyed = (key: string): Schema => (
  { "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": [key] }
);
const ruled = (schema: Schema, ...rules: string[]): Schema => (
  { ...schema, "x-kubernetes-validations": rules.map((rule) => ({ rule })) }
);

/** The details of the errors. */
function check(spec: Schema, value: unknown, old?: unknown): string[] {
  const rules = new SchemaRules(object({ spec }));
  const errors = rules.check({ spec: value }, old === undefined ? undefined : { spec: old });
  return errors.map(({ detail }) => detail);
}

Deno.test("rules: the items of an unchanged list are ratcheted, those of a changed one are not", () => {
  const lower = ruled(TEXT, "self == self.lowerAscii()");
  const lists = [
    list(lower),
    list(lower, { "x-kubernetes-list-type": "set" }),
    ruled(list(lower), "size(self) >= size(oldSelf)"),
  ];
  for (const hosts of lists) {
    const spec = object({ hosts, name: TEXT });
    assert.deepEqual(check(spec, { hosts: ["Old"], name: "b" }, { hosts: ["Old"], name: "a" }), []);
    assert.equal(check(spec, { hosts: ["Old", "new"] }, { hosts: ["Old"] }).length, 1);
    assert.equal(check(spec, { hosts: ["Old"] }, {}).length, 1);
  }
});

Deno.test("rules: a map list in another order is unchanged, but transition rules still apply", () => {
  const ports = list(object({ name: TEXT }), keyed("name"));
  const [a, b, c] = ["a", "b", "c"].map((name) => ({ name }));
  assert.deepEqual(check(ruled(ports, "size(self) < 2"), [b, a], [a, b]), []);
  assert.equal(check(ruled(ports, "size(self) < 2"), [c, a], [a, b]).length, 1);
  assert.deepEqual(check(ruled(ports, "size(self) < 2", "self[0] == oldSelf[0]"), [b, a], [a, b]), [
    "failed rule: self[0] == oldSelf[0]",
  ]);
});

Deno.test("rules: self == oldSelf compares content that rules can't read", () => {
  const pod = (metadata: object) => ({ apiVersion: "v1", kind: "Pod", metadata });
  const table: readonly (readonly [Schema, unknown, unknown])[] = [
    [{ ...OPEN, type: "object" }, { a: 1 }, { a: 2 }],
    [{ ...OPEN, type: "object" }, { a: 1 }, { b: 1 }],
    [OPEN, { a: [1] }, { a: [2] }],
    [list(OPEN), [1], [2]],
    [{ type: "object", additionalProperties: OPEN }, { a: 1 }, { a: "1" }],
    [object({ "1st": TEXT }), { "1st": "a" }, { "1st": "b" }],
    [{ ...TEXT, nullable: true }, null, "a"],
    [
      list(object({ "a-b": TEXT }), keyed("a-b")),
      [{ "a-b": "x" }, { "a-b": "y" }],
      [{
        "a-b": "x",
      }],
    ],
    [
      { type: "object", "x-kubernetes-embedded-resource": true },
      pod({ labels: { a: "1" } }),
      pod({ labels: { a: "2" } }),
    ],
  ];
  for (const [part, one, other] of table) {
    const spec = ruled(object({ part }), "self == oldSelf");
    const name = JSON.stringify(part);
    assert.deepEqual(check(spec, { part: one }, structuredClone({ part: one })), [], name);
    assert.deepEqual(check(spec, { part: one }, { part: other }), ["failed rule: self == oldSelf"]);
  }
});

Deno.test("rules: a field that is null is absent, and a null item is an error", () => {
  const nullable = { ...TEXT, nullable: true };
  const spec = object({ mode: nullable, zone: ruled(nullable, "self == oldSelf") });
  assert.deepEqual(
    check(ruled(spec, "!has(self.mode) || size(self.mode) > 1"), { mode: null }),
    [],
  );
  assert.deepEqual(check(ruled(spec, "self.?mode.orValue('a') == 'a'"), { mode: null }), []);
  assert.deepEqual(check(spec, { zone: "a" }, { zone: null }), []);
  assert.equal(check(spec, { zone: "a" }, { zone: "b" }).length, 1);
  assert.match(check(ruled(list(nullable), "size(self[0]) > 1"), [null])[0], /no such overload/);
});

Deno.test("rules: a schema without rules is searched only once", () => {
  let reads = 0;
  const rules = new SchemaRules({
    get properties() {
      reads++;
      return {};
    },
  });
  assert.ok(!rules.areThere);
  const first = reads;
  assert.deepEqual(rules.check({}, undefined), []);
  assert.equal(reads, first);
});
