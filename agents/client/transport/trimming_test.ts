/** Tests of watch events that are split into pieces, and of cutting `managedFields` out of them. */
import assert from "node:assert/strict";
import fc from "fast-check";
import { EventLines } from "./response.ts";
import { cutManagedFields } from "./trimming.ts";

const PARTS = ['"', "\\", "]", "[", "}]", "é", "😀", "\n", "\ufeff", ',"managedFields":[', "a"];
const text = fc.array(fc.constantFrom(...PARTS), { maxLength: 4 }).map((parts) => parts.join(""));
const fields = fc.dictionary(text, fc.dictionary(text, fc.constant({})));
const objects = fc.record({
  name: text,
  managedFields: fc.array(fc.record({ manager: text, fieldsV1: fields }), { maxLength: 3 }),
  annotations: fc.dictionary(text, text),
}).map((metadata) => JSON.parse(JSON.stringify({ metadata, spec: { args: [metadata.name] } })));

Deno.test("managedFields are removed from the text, regardless of its strings", () => {
  fc.assert(
    fc.property(objects, (object) => {
      const cut = cutManagedFields(JSON.stringify(object));
      delete object.metadata.managedFields;
      assert.equal(cut, JSON.stringify(object));
    }),
    { numRuns: 500 },
  );
});

Deno.test("managedFields of another form are left to the parser", () => {
  const start = '{"name":"a","managedFields":[';
  for (const rest of ['{"a":[1]}]}', `${'{"a":"b"},'.repeat(10_000)}{"a`]) {
    assert.equal(cutManagedFields(start + rest), start + rest);
  }
});

Deno.test("events are the same however their bytes are split, with and without a trimmer", () => {
  const cases = [fc.array(objects, { maxLength: 4 }), fc.integer({ min: 1, max: 40 })] as const;
  fc.assert(
    fc.property(...cases, fc.boolean(), (all, size, trims) => {
      const events = all.map((object) => ({ type: "ADDED", object }));
      const bytes = new TextEncoder().encode(
        events.map((it) => `${JSON.stringify(it)}\n`).join(""),
      );
      const lines = new EventLines(trims ? (object) => delete object.spec.args : undefined);
      const read = [];
      for (let at = 0; at < bytes.length; at += size) {
        const piece = bytes.slice(at, at + size);
        read.push(...lines.push(piece));
        piece.fill(0);
      }
      for (const object of trims ? all : []) {
        delete object.metadata.managedFields;
        delete object.spec.args;
      }
      assert.deepEqual(read, events);
    }),
    { numRuns: 300 },
  );
});
