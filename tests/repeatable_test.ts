/** Tests that the results of tests depend neither on chance nor on a replaced clock. */
import assert from "node:assert/strict";
import fc from "fast-check";
import config from "../deno.json" with { type: "json" };
import { parseSeed } from "./fast_check.ts";
import { readSourceTree } from "./source_tree.ts";

Deno.test("property tests try the same inputs in each run, or those of BALSA_TEST_SEED", () => {
  assert.deepEqual(fc.sample(fc.string(), 20), fc.sample(fc.string(), 20));
  assert.deepEqual([undefined, "-7"].map(parseSeed), [1, -7]);
  assert(Number.isInteger(parseSeed("random")));
  assert.throws(() => parseSeed("seven"), /BALSA_TEST_SEED must be an integer or "random"/);
});

Deno.test("no property test has a seed of its own, which BALSA_TEST_SEED could not change", () => {
  const seeded = readSourceTree().filter(({ code, imports }) =>
    imports.some(({ target }) => target === "fast-check") &&
    /\{\s*(numRuns: \w+,\s*)?seed: \w+(,\s*numRuns: \w+)?,?\s*\}/.test(code)
  );
  assert.deepEqual(seeded.map(({ path }) => path), []);
});

Deno.test("no source replaces performance.now", () => {
  const replaces =
    /\bperformance\.now\s*=[^=]|\bperformance\s*=[^=]|(defineProperty|assign)\(\s*performance\b/;
  const paths = readSourceTree().filter(({ code }) => replaces.test(code)).map(({ path }) => path);
  assert.deepEqual(paths, [], "inject a Clock");
});

Deno.test("no task runs tests outside of the runner, which isolates them from the machine", () => {
  assert.deepEqual(Object.values(config.tasks).filter((task) => task.includes("deno test")), []);
});
