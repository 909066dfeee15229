import assert from "node:assert/strict";
import fc from "fast-check";
import { ProtoWriter } from "../base/protobuf.ts";
import { readValue, writeValue } from "./values.ts";

function copy(value: unknown): unknown {
  const writer = new ProtoWriter();
  const parts: Uint8Array[] = [];
  writeValue(writer, value, (part) => void parts.push(part.slice()));
  const read = readValue(writer.view(), parts);
  writer.bytes.fill(0);
  return read;
}

const name = fc.constantFrom("kind", "key", "value", "other", "µ");
const { value } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    fc.constantFrom<unknown>(undefined, null, true, false, 0n, "put", "\ufeffa", Infinity, 0.5),
    fc.maxSafeInteger(),
    fc.bigInt(),
    fc.string({ unit: "grapheme" }),
    fc.uint8Array({ maxLength: 2000, size: "max" }),
    fc.array(tie("value"), { maxLength: 5 }),
    fc.dictionary(name, tie("value"), { noNullPrototype: true }),
  ),
}));

Deno.test("a value arrives unchanged, without a view of its message", () => {
  const isUnchanged = fc.property(value, (sent) => assert.deepEqual(copy(sent), sent));
  fc.assert(isUnchanged, { numRuns: 200 });
});

Deno.test("an error arrives as its message, and a function is rejected", () => {
  assert.deepEqual(copy({ reason: new Error("full") }), { reason: "full" });
  assert.throws(() => copy([() => {}]), /a function can't be sent/);
});
