/** Tests of the editor's completion. */
import assert from "node:assert/strict";
import { fieldsAt, placeAt, schemaOf, type Schemas } from "./schema_fields.ts";

const kind = { group: "apps", version: "v1", kind: "Thing" };
const SCHEMAS: Schemas = {
  Thing: {
    "x-kubernetes-group-version-kind": [kind],
    properties: {
      spec: { allOf: [{ $ref: "#/components/schemas/Spec" }] },
      status: { type: "object" },
    },
  },
  Spec: {
    type: "object",
    required: ["parts"],
    properties: {
      labels: { type: "object", additionalProperties: { type: "string" } },
      parts: { type: "array", items: { $ref: "#/components/schemas/Part" } },
      pause: { type: "boolean", description: "Stops it." },
    },
  },
  Part: { type: "object", properties: { image: { type: "string" }, name: { type: "string" } } },
};

const complete = (text: string) => {
  const cursor = text.indexOf("|");
  const place = placeAt(text.replace("|", ""), cursor);
  return place && fieldsAt(SCHEMAS, schemaOf(SCHEMAS, kind)!, place).map(({ name }) => name);
};

const CASES: readonly (readonly [string, readonly string[] | null])[] = [
  ["|", ["spec", "status"]],
  ["spec:\n  |", ["parts", "labels", "pause"]],
  ["spec:\n  pause: true\n  p|\nstatus: {}", ["parts", "pause"]],
  ["spec:\n  parts:\n  - name: a\n    |", ["image", "name"]],
  ["spec:\n  parts:\n  - |", ["image", "name"]],
  ["spec:\n  parts:\n    - name: a\n      i|", ["image"]],
  ["spec:\n  parts:\n  - name: a\n  |", ["parts", "labels", "pause"]],
  ["spec:\n  labels:\n    |", []],
  ["spec:\n  pause: t|", null],
  ["spec:\n  # p|", null],
  ["other:\n  |", []],
];

for (const [text, expected] of CASES) {
  Deno.test(`completion at ${JSON.stringify(text)}`, () =>
    assert.deepEqual(complete(text), expected));
}

Deno.test("completion: a field has its type, its description, and whether it is required", () => {
  const place = placeAt("spec:\n  ", 8)!;
  const [parts, , pause] = fieldsAt(SCHEMAS, SCHEMAS.Thing, place);
  assert.deepEqual(parts, { name: "parts", type: "[]object", description: "", isRequired: true });
  assert.deepEqual([pause.description, pause.type], ["Stops it.", "boolean"]);
});
