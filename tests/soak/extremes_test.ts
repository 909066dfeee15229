/** The whole sweep of extremes, in both of its measures; see tests/extremes/README.md. */
import assert from "node:assert/strict";
import { allCases } from "../extremes/cases.ts";
import { casesFor, formatFailure, sweep } from "../extremes/sweep.ts";

for (const measure of ["steps", "time"] as const) {
  Deno.test(`no extreme object stops the cluster, measured in ${measure}`, async () => {
    const names = casesFor(measure, allCases()).map(({ name }) => name);
    const results = await sweep(names, { measure, hangSeconds: 5 });
    const failed = results.filter(({ problems }) => problems.length > 0);
    assert.deepEqual(failed.map((one) => formatFailure(one, measure)), []);
  });
}
