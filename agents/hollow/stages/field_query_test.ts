/** Tests of the jq expressions of stages. */
import assert from "node:assert/strict";
import fc from "fast-check";
import { parseFieldQuery } from "./field_query.ts";

const POD = {
  metadata: { labels: { "a.io/b|c": "x" } },
  status: { conditions: [{ type: "A", status: "True" }, { type: "B", status: "False" }] },
};

const CASES: readonly (readonly [expression: string, values: readonly unknown[]])[] = [
  ['.metadata.labels["a.io/b|c"]', ["x"]],
  ['.metadata.labels."a.io/b|c"', ["x"]],
  [".spec.missing", []],
  [".status.conditions.[].type", ["A", "B"]],
  [".status.conditions[-1].type", ["B"]],
  ["[.spec.gates[]] | length", []],
  ["[.spec.gates[]?] | length", [0]],
  ['.status.conditions[] | select(.type == "C" or .type != "A" and .status) | .type', ["B"]],
  ['if .spec then 1 elif (.status.conditions | length) >= 2 then "two" else 3 end', ["two"]],
  ['.status.conditions | any(.status == "False"), all(.status == "False")', [true, false]],
  ['.spec.name // "none"', ["none"]],
  [".spec.count < 1, (.spec | not)", [true, true]],
  [".metadata.constructor", []],
];

Deno.test("expressions have the values that jq gives, without nulls and errors", () => {
  for (const [text, values] of CASES) assert.deepEqual(parseFieldQuery(text)(POD), values, text);
});

Deno.test("other expressions are rejected, and the work of an evaluation is limited", () => {
  for (const text of ["", "..", ".a +", "range(9)", "select", ".a[", "if . then 1", "{}"]) {
    assert.throws(() => parseFieldQuery(text), /is not supported/, text);
  }
  const doubling = parseFieldQuery(Array(60).fill("(., .)").join(" | "));
  assert.throws(() => doubling(POD), /has more than 100000 values/);
});

Deno.test("any sequence of tokens is rejected or has values", () => {
  const tokens =
    '. .status .conditions [ ] ( ) ? | , // == < and or if then else end 0 "A" length map select';
  const sequence = fc.array(fc.constantFrom(...tokens.split(" ")), { maxLength: 8 });
  fc.assert(fc.property(sequence, (words) => {
    try {
      assert(Array.isArray(parseFieldQuery(words.join(" "))(POD)));
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error;
    }
  }));
});
