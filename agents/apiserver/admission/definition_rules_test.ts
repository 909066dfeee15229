/**
 * Tests of validation rules and defaults in CustomResourceDefinitions: compile errors, cost limits
 * and invalid defaults.
 */
import assert from "node:assert/strict";
import fc from "fast-check";
import type { FieldError } from "../../api/resource.ts";
import { SchemaCheck } from "./definition_rules.ts";
import { parseJsonPath } from "../custom/json_path.ts";
import { dropNulls, pruneObject, type Schema, setDefaults } from "../custom/schema/prune.ts";
import { SchemaRules } from "../custom/schema/rules.ts";
import { validateLists, validateValue } from "../custom/schema/validate.ts";

/** Problems of a schema's rules and defaults. */
function checkSchema(schema: Schema, at: string): FieldError[] {
  const check = new SchemaCheck(schema, at);
  while (check.step());
  return check.result();
}

const withSpec = (spec: Schema): Schema => ({ type: "object", properties: { spec } });
const rule = (text: string, more: object = {}) => [{ rule: text, ...more }];

Deno.test("validation rules: errors name the path of invalid and too expensive rules", () => {
  const list = (maxItems?: number): Schema => ({
    type: "array",
    ...(maxItems === undefined ? {} : { maxItems }),
    items: { type: "string", ...(maxItems === undefined ? {} : { maxLength: 10 }) },
  });
  const table: readonly (readonly [Schema, string | null])[] = [
    [{ type: "integer", "x-kubernetes-validations": rule("self > 0") }, null],
    [
      { type: "integer", "x-kubernetes-validations": rule("self.x > 0") },
      "compilation failed: " +
      "ERROR: <input>:1:5: type 'int' does not support field selection\n | self.x > 0\n | ....^",
    ],
    [
      { type: "integer", "x-kubernetes-validations": rule("self + 1") },
      "cel expression must " +
      "evaluate to a bool",
    ],
    [
      { type: "integer", "x-kubernetes-validations": rule("self > 0", { messageExpression: "1" }) },
      "messageExpression must evaluate to a string",
    ],
    [
      { type: "integer", "x-kubernetes-validations": rule("self > 0", { optionalOldSelf: true }) },
      "may not be set if oldSelf is not used in rule",
    ],
    [{
      ...list(10),
      "x-kubernetes-validations": rule("self.all(x, self.all(y, x != y || x == y))"),
    }, null],
    [
      { ...list(), "x-kubernetes-validations": rule("self.all(x, self.all(y, x != y))") },
      "estimated rule cost exceeds budget by factor of more than 100x",
    ],
    [{ type: "integer", default: "one" }, 'must be of type integer: "string"'],
    [
      { type: "object", properties: { a: { type: "string" } }, default: { b: 1 } },
      "must not have unknown fields: b",
    ],
  ];
  for (const [schema, wanted] of table) {
    const errors = checkSchema(withSpec(schema), "schema");
    if (wanted === null) assert.deepEqual(errors, []);
    else assert(errors.some(({ detail }) => detail.includes(wanted)), JSON.stringify(errors));
  }
});

Deno.test("validation rules: a default has to satisfy the rules of its schema", () => {
  const integer = (text: string, more?: object): Schema => ({
    type: "integer",
    "x-kubernetes-validations": rule(text, more),
  });
  const pathsOf = (schema: Schema) => checkSchema(withSpec(schema), "s").map(({ path }) => path);
  const at = "s.properties[spec].default";
  assert.deepEqual(pathsOf({ ...integer("self > 0"), default: 1 }), []);
  assert.deepEqual(pathsOf({ ...integer("self > 0"), default: 0 }), [at]);
  assert.deepEqual(pathsOf({ ...integer("self > oldSelf"), default: 1 }), [at]);
  const needsOld = integer("oldSelf.hasValue()", { optionalOldSelf: true });
  assert.deepEqual(pathsOf({ ...needsOld, default: 1 }), [at]);
  const properties = { a: integer("self > 0") };
  assert.deepEqual(pathsOf({ type: "object", properties, default: { a: 0 } }), [`${at}.a`]);
});

Deno.test("validation rules: oldSelf is rejected if the old value can't be correlated", () => {
  const changing = { type: "string", "x-kubernetes-validations": rule("self == oldSelf") };
  const optional = {
    type: "string",
    "x-kubernetes-validations": rule("!oldSelf.hasValue() || self == oldSelf.value()", {
      optionalOldSelf: true,
    }),
  };
  const inObject = (part: Schema): Schema => ({ type: "object", properties: { a: part } });
  const list = (items: Schema, more: object = {}): Schema => ({ type: "array", items, ...more });
  const byKey = { "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["a"] };
  const atomic = { ...inObject(changing), "x-kubernetes-map-type": "atomic" };
  const table: readonly (readonly [Schema, string | null])[] = [
    [changing, null],
    [list(inObject(changing), byKey), null],
    [{ type: "object", additionalProperties: changing, maxProperties: 2 }, null],
    [list(changing), "schema.properties[spec]"],
    [list(changing, { "x-kubernetes-list-type": "set" }), "schema.properties[spec]"],
    [list(inObject(optional), { "x-kubernetes-list-type": "atomic" }), "schema.properties[spec]"],
    [atomic, null],
    // The error names the outermost part.
    [list(list(inObject(changing)), {}), "schema.properties[spec]"],
    [inObject(list(atomic)), "schema.properties[spec].properties[a]"],
  ];
  for (const [schema, wanted] of table) {
    const errors = checkSchema(withSpec(schema), "schema").filter(({ type }) => type === "invalid");
    const details = wanted === null
      ? []
      : [`oldSelf cannot be used on the uncorrelatable portion of the schema within ${wanted}`];
    assert.deepEqual(errors.map(({ detail }) => detail), details, JSON.stringify(schema));
  }
});

Deno.test("validation rules: limits the total estimated cost, and names the most expensive rules", () => {
  const dear = {
    type: "array",
    maxItems: 1000,
    items: { type: "string", maxLength: 3000 },
    "x-kubernetes-validations": rule("self.all(x, x.matches('a*b'))"),
  };
  const one = checkSchema(withSpec(dear), "schema");
  assert.deepEqual(one, []);
  const properties = Object.fromEntries(Array.from({ length: 200 }, (_, i) => [`f${i}`, dear]));
  const errors = checkSchema(withSpec({ type: "object", properties }), "schema");
  const last = errors.pop()!;
  assert.equal(last.path, "schema");
  assert.match(
    last.detail,
    /^x-kubernetes-validations estimated rule cost total for entire OpenAPIv3 schema exceeds budget/,
  );
  assert(errors.length <= 4);
  for (const { detail, path } of errors) {
    assert.match(path, /^schema\.properties\[spec\]\.properties\[f\d+\].*\.rule$/);
    assert.match(detail, /^contributed to estimated rule cost total exceeding cost limit/);
  }
  // Limits in the schema count as specified, even beyond the maximum size of a request.
  const deep = [1000, 1000, 1000].reduce<Schema>(
    (items, maxItems) => ({ type: "array", maxItems, items }),
    { type: "integer", "x-kubernetes-validations": rule("self > 0") },
  );
  assert.match(checkSchema(withSpec(deep), "schema")[0].detail, /by factor of more than 100x/);
});

Deno.test("printer columns: JSON paths select the named values", () => {
  const object = {
    a: [{ n: "x", v: 1 }, { n: "y", v: 2 }],
    "b.c": { d: true },
    e: { f: [1, 2, 3] },
  };
  const table: readonly (readonly [string, unknown[]])[] = [
    [".a[0].n", ["x"]],
    [".a[*].v", [1, 2]],
    ['.a[?(@.n=="y")].v', [2]],
    [".a[?(@.v>1)].n", ["y"]],
    [".e.f[-1]", [3]],
    [".e.f[0:2]", [1, 2]],
    ["['b.c'].d", [true]],
    [".b\\.c.d", [true]],
    ["..n", ["x", "y"]],
    [".nothing.here", []],
  ];
  for (const [text, wanted] of table) {
    const path = parseJsonPath(text);
    assert(path.kind === "path", text);
    assert.deepEqual(path.find(object), wanted, text);
  }
  for (const text of [".a[", ".a[?(@.n==)]", ".a b", '.a["x']) {
    assert.equal(parseJsonPath(text).kind, "error", text);
  }
});

const { schema: schemas } = fc.letrec<{ schema: Schema }>((tie) => ({
  schema: fc.oneof(
    { maxDepth: 3 },
    fc.record({
      type: fc.constantFrom("string", "integer", "number", "boolean"),
      nullable: fc.boolean(),
      maxLength: fc.nat(5),
      pattern: fc.constantFrom("", "^a", "(a|b)*c"),
      minimum: fc.integer({ min: -3, max: 3 }),
      enum: fc.option(fc.array(fc.jsonValue({ maxDepth: 0 }), { minLength: 1 }), {
        nil: undefined,
      }),
    }),
    fc.record({
      type: fc.constant("object"),
      properties: fc.dictionary(fc.constantFrom("a", "b", "c"), tie("schema")),
      required: fc.subarray(["a", "b"]),
      "x-kubernetes-preserve-unknown-fields": fc.boolean(),
      "x-kubernetes-validations": fc.constantFrom([], rule("has(self.a)"), rule("self == oldSelf")),
    }),
    fc.record({ type: fc.constant("object"), additionalProperties: tie("schema") }),
    fc.record({
      type: fc.constant("array"),
      items: tie("schema"),
      "x-kubernetes-list-type": fc.constantFrom("atomic", "set"),
      maxItems: fc.nat(3),
    }),
    fc.record({
      anyOf: fc.array(tie("schema"), { minLength: 1, maxLength: 2 }),
      not: tie("schema"),
    }),
  ) as fc.Arbitrary<Schema>,
}));

Deno.test("schemas: no value causes an exception, unchanged values are valid, and pruning is idempotent", () => {
  fc.assert(
    fc.property(schemas, fc.jsonValue({ maxDepth: 4 }), (schema, value) => {
      const whole = withSpec(schema);
      const object = { spec: structuredClone(value) };
      pruneObject(whole, object);
      dropNulls(whole, object);
      setDefaults(whole, object);
      const tidy = JSON.stringify(object);
      pruneObject(whole, object);
      assert.equal(JSON.stringify(object), tidy);
      validateLists(whole, object);
      validateValue(whole, object);
      assert.deepEqual(validateValue(whole, object, structuredClone(object)), []);
      new SchemaRules(whole).check(object, undefined);
      checkSchema(whole, "schema");
    }),
    { numRuns: 400 },
  );
});
