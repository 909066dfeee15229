/** Tests of quantities: canonical forms, errors and sums. */
import assert from "node:assert/strict";
import fc from "fast-check";
import {
  addQuantities,
  canonicalQuantity,
  compareQuantities,
  milliOf,
  parseQuantity,
  unitsOf,
} from "./quantity.ts";

const CANONICAL: readonly [string | number, string][] = [
  ["0", "0"],
  ["0.5", "500m"],
  [0.5, "500m"],
  ["1", "1"],
  [2, "2"],
  ["1000m", "1"],
  ["1500m", "1500m"],
  ["1.5", "1500m"],
  ["1024", "1024"],
  ["1024Ki", "1Mi"],
  ["1.5Gi", "1536Mi"],
  ["0.5Ki", "512"],
  ["1000k", "1M"],
  ["1e3", "1e3"],
  ["1E3", "1e3"],
  ["1.2e3", "1200"],
  ["12e6", "12e6"],
  ["250000e18", "250e21"],
  ["-1", "-1"],
  ["+5", "5"],
  [".5", "500m"],
  ["5.", "5"],
  ["1n", "1n"],
  ["0.1n", "1n"],
  ["100000000000000000000Ei", "9223372036854775807"],
  ["1E", "1E"],
];

Deno.test("quantity: formatted in canonical form", () => {
  for (const [input, expected] of CANONICAL) {
    assert.equal(canonicalQuantity(input), expected, `${input}`);
  }
});

Deno.test("quantity: rejects invalid text with upstream's messages", () => {
  const cases: readonly [string, RegExp][] = [
    ["", /must match the regular expression/],
    ["1.2.3", /must match/],
    ["abc", /must match/],
    ["1 Gi", /must match/],
    ["1KiB", /must match/],
    ["1ki", /unable to parse quantity's suffix/],
    ["1ee3", /unable to parse quantity's suffix/],
    [".", /unable to parse numeric part/],
  ];
  for (const [input, message] of cases) {
    const result = parseQuantity(input);
    assert.equal(result.kind, "error", input);
    if (result.kind === "error") assert.match(result.message, message, input);
  }
});

Deno.test("quantity: canonical text parses to the same amount and is unchanged by formatting", () => {
  const suffix = fc.constantFrom("", "m", "k", "M", "Ki", "Mi", "Gi", "e3", "n", "u");
  fc.assert(fc.property(fc.bigInt(-(10n ** 9n), 10n ** 9n), suffix, (value, unit) => {
    const text = `${value}${unit}`;
    const once = canonicalQuantity(text);
    assert.ok(once !== null, text);
    assert.equal(canonicalQuantity(once), once);
    assert.equal(compareQuantities(once, text), 0);
  }));
});

Deno.test("quantity: the parser doesn't throw for any text", () => {
  fc.assert(fc.property(fc.string({ maxLength: 20 }), (text) => {
    assert.ok(["ok", "error"].includes(parseQuantity(text).kind));
  }));
});

Deno.test("quantity: millicores and bytes are rounded up", () => {
  assert.equal(milliOf("1"), 1000);
  assert.equal(milliOf("0.1m"), 1);
  assert.equal(milliOf(undefined), 0);
  assert.equal(unitsOf("1Gi"), 2 ** 30);
  assert.equal(unitsOf("100m"), 1);
});

Deno.test("quantity: a sum has the format of its first amount", () => {
  assert.equal(addQuantities("1Gi", "1Gi"), "2Gi");
  assert.equal(addQuantities("0", "1Gi"), "1Gi");
  assert.equal(addQuantities("500m", "600m"), "1100m");
});
