/** Tests of the parser of a response's warnings. */
import assert from "node:assert/strict";
import fc from "fast-check";
import { scaled } from "../../../../../tests/scale.ts";
import { parseWarnings } from "./warnings.ts";

Deno.test("warnings round-trip through a joined header, with quotes, commas and UTF-8", () => {
  const text = fc.string({ unit: fc.constantFrom(...'a2 -",\\é☃') });
  fc.assert(
    fc.property(fc.array(text), (warnings) => {
      const header = warnings.map((one) => `299 - ${JSON.stringify(one)}`).join(", ");
      const bytes = String.fromCharCode(...new TextEncoder().encode(header));
      assert.deepEqual(parseWarnings(bytes), warnings);
    }),
    { numRuns: scaled(1_000) },
  );
});
