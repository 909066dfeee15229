/**
 * Tests that defaults, validation and table cells of every kind don't throw for incomplete objects.
 */
import assert from "node:assert/strict";
import { optionalResources, resources } from "../resources.ts";
import { decoded, exercise } from "../../../tests/support/exercise_kind.ts";

Deno.test("all kinds: defaults and validation don't throw for incomplete objects", () => {
  for (const row of [...resources, ...optionalResources]) {
    const full = decoded(row, { metadata: { name: "x" }, spec: {}, status: {} });
    const bare = decoded(row, { metadata: { name: "x" } });
    assert.ok(full !== null && bare !== null, row.plural);
    for (const [now, before] of [[full, full], [full, bare], [bare, full], [bare, bare]]) {
      exercise(row, now, before);
    }
  }
});
