/** Tests of FNV-1a against the published values. */
import assert from "node:assert/strict";
import { fnv1a } from "./fnv.ts";

Deno.test("fnv1a: has the reference values, and hashes both bytes of a code unit", () => {
  assert.deepEqual(["", "a", "foobar"].map((text) => fnv1a(text)), [
    0x811c9dc5,
    0xe40c292c,
    0xbf9cf968,
  ]);
  assert.equal(fnv1a("bar", fnv1a("foo")), fnv1a("foobar"));
  assert.equal(fnv1a("\u6261"), fnv1a("ab"));
});
