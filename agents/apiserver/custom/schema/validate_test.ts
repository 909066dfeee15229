/** Tests of the work of a validation; `../` has those of its results. */
import assert from "node:assert/strict";
import { validateValue } from "./validate.ts";

Deno.test("an enum is read once, whatever the number of values", () => {
  let reads = 0;
  const allowed = new Proxy(Array.from({ length: 500 }, (_, i) => `v${i}`), {
    get: (target, name) => (reads += Number(name === "499"), Reflect.get(target, name)),
  });
  const schema = { type: "array", items: { type: "string", enum: allowed } };
  const errors = validateValue(schema, [...new Array(1_000).fill("v499"), "other"]);
  assert.deepEqual(errors.map(({ path }) => path), ["[1000]"]);
  assert.ok(reads < 10, `${reads} reads`);
});
