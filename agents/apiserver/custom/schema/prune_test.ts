/** Tests that an object is served as it is stored only if reading it would change nothing. */
import assert from "node:assert/strict";
import fc from "fast-check";
import { scaled } from "../../../../tests/scale.ts";
import { copyJson } from "../../../api/json_values.ts";
import { dropNulls, isConforming, pruneObject, type Schema, setDefaults } from "./prune.ts";

const NAME = fc.constantFrom("a", "b", "metadata");
const sometimes = fc.constantFrom(undefined, undefined, true);

const { value } = fc.letrec<{ value: unknown }>((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    fc.constantFrom(1, "text", null),
    fc.array(tie("value"), { maxLength: 2 }),
    fc.dictionary(NAME, tie("value"), { maxKeys: 2, noNullPrototype: true }),
  ),
}));

const { schema } = fc.letrec<{ schema: Schema }>((tie) => ({
  schema: fc.tuple(
    fc.oneof(
      { maxDepth: 3 },
      fc.constant({}),
      fc.record({ properties: fc.dictionary(NAME, tie("schema")) }),
      fc.record({ items: tie("schema") }),
      fc.record({ additionalProperties: fc.oneof(tie("schema"), fc.boolean()) }),
    ),
    fc.record({
      nullable: sometimes,
      default: fc.constantFrom(undefined, undefined, 2, {}),
      "x-kubernetes-preserve-unknown-fields": sometimes,
      "x-kubernetes-embedded-resource": fc.constantFrom(undefined, undefined, undefined, true),
    }),
  ).map(([parts, keywords]) => ({ ...parts, ...keywords }) as Schema),
}));

function decoded(root: Schema, object: Record<string, unknown>): Record<string, unknown> {
  const copy = copyJson(object);
  pruneObject(root, copy);
  dropNulls(root, copy);
  setDefaults(root, copy);
  return copy;
}

Deno.test("pruning and defaulting don't change a conforming object", () => {
  const counts = { conforming: 0, changed: 0 };
  const property = fc.property(schema, value, (part, spec) => {
    const root: Schema = { type: "object", properties: { spec: part } };
    const written = { kind: "Widget", metadata: { name: "w" }, spec };
    for (const object of [written, decoded(root, written)]) {
      const isSame = JSON.stringify(decoded(root, object)) === JSON.stringify(object);
      if (!isSame) counts.changed++;
      if (!isConforming(root, object, true)) continue;
      counts.conforming++;
      assert.ok(isSame);
    }
  });
  fc.assert(property, { numRuns: scaled(30_000) });
  assert.ok(counts.conforming > 1000 && counts.changed > 300, JSON.stringify(counts));
});
