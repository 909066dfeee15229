/** The whole sweep of extremes, measured in steps; see tests/extremes/README.md. */
import assert from "node:assert/strict";
import { allCases } from "../extremes/cases.ts";
import { casesFor, formatFailure, sweep } from "../extremes/sweep.ts";

Deno.test("no extreme object stops the cluster, measured in steps", async () => {
  const names = casesFor("steps", allCases()).map(({ name }) => name);
  const results = await sweep(names, { measure: "steps", hangSeconds: 5 });
  const failed = results.filter(({ problems }) => problems.length > 0);
  assert.deepEqual(failed.map((one) => formatFailure(one, "steps")), []);
});
