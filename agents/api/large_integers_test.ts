/** Tests of exact 64-bit integers in JSON and YAML. */
import assert from "node:assert/strict";
import fc from "fast-check";
import { decodeMember, encodeMember } from "../../store/member/membership.ts";
import { durationMillis, exactInteger, int64Of, parseExactJson } from "./large_integers.ts";
import { formatYaml, parseYaml } from "./text/yaml.ts";

const int64 = fc.oneof(
  fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n),
  fc.bigInt(2n ** 53n - 2n, 2n ** 53n + 9n),
  fc.constantFrom(2n ** 62n, 10n ** 18n, 9_223_372_036_854_775_000n, -(2n ** 63n)),
);

Deno.test("large integers: an import does not change JSON.stringify", async () => {
  const code = `import "${import.meta.resolve("./large_integers.ts")}";
    console.log(JSON.stringify(1n, (_, value) => typeof value))`;
  const { stdout } = await new Deno.Command(Deno.execPath(), { args: ["eval", code] }).output();
  assert.equal(new TextDecoder().decode(stdout), '"bigint"\n');
});

Deno.test("large integers: the store in the same process still reads its members' IDs", () => {
  assert.equal(JSON.stringify(exactInteger(2n ** 53n + 1n)), "9007199254740993");
  const member = { id: 2n ** 64n - 1n, name: "a", peerUrls: [], clientUrls: [], isLearner: false };
  assert.equal(decodeMember(encodeMember(member))?.id, member.id);
});

Deno.test("large integers: each int64 keeps its digits in JSON and YAML", () => {
  fc.assert(
    fc.property(int64, fc.nat(40), (integer, padding) => {
      const text = `{"${"x".repeat(padding)}":[${integer}],"__proto__":${integer}}`;
      const value = parseExactJson(text);
      assert.equal(JSON.stringify(value), text);
      assert.equal(int64Of(parseExactJson(`${integer}`)), integer);
      assert.deepEqual(parseYaml(formatYaml(value)).value, value);
    }),
    { numRuns: 300 },
  );
});

Deno.test("large integers: other values beside one are parsed as JSON.parse does", () => {
  const digits = int64.map((integer) => `\\": ${integer},`);
  const other = fc.oneof(fc.jsonValue(), digits, fc.double({ noNaN: true }));
  fc.assert(
    fc.property(fc.array(other), fc.nat(2), (values, indent) => {
      const text = JSON.stringify(values, null, indent);
      assert.deepEqual(parseExactJson(`[${text}, 9007199254740993]`), [
        JSON.parse(text),
        9007199254740993n,
      ]);
    }),
    { numRuns: 300 },
  );
});

Deno.test("large integers: fractions, exponents and integers beyond int64 are floats, as in Go", () => {
  const text = "[9223372036854775808,-9223372036854775809,9007199254740993.0,9007199254740993e0," +
    "0.9007199254740993,1e-9007199254740993,90071992547409930000]";
  assert.deepEqual(parseExactJson(text), JSON.parse(text));
  assert.throws(() => parseExactJson("{9007199254740993 :1}"), SyntaxError);
});

Deno.test("large integers: any depth is parsed", () => {
  let value = parseExactJson(`${"[".repeat(50_000)}9007199254740993${"]".repeat(50_000)}`);
  while (Array.isArray(value)) value = value[0];
  assert.equal(value, 9007199254740993n);
});

Deno.test("large integers: seconds overflow as Go's durations do", () => {
  assert.deepEqual([30, -1, 2n ** 63n - 1n].map(durationMillis), [30_000, -1_000, -1_000]);
});
