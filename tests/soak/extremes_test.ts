/** The whole sweep of extremes, in both of its measures; see tests/extremes/README.md. */
import assert from "node:assert/strict";
import { allCases } from "../extremes/cases.ts";
import { casesFor, formatFailure, MAX_TURN_MILLIS, type Result, sweep } from "../extremes/sweep.ts";

for (const measure of ["steps", "time"] as const) {
  Deno.test(`no extreme object stops the cluster, measured in ${measure}`, async () => {
    const names = casesFor(measure, allCases()).map(({ name }) => name);
    const options = { measure, hangSeconds: 5 };
    const results = await sweep(names, options);
    const isOnlySlow = ({ problems, turnMillis }: Result) =>
      measure === "time" && turnMillis > MAX_TURN_MILLIS && problems.length === 1;
    // Other tests on the same cores can double the CPU time of a turn. A slow case is slow again.
    const repeated = await sweep(results.filter(isOnlySlow).map(({ name }) => name), options);
    const failed = [...results.filter((one) => !isOnlySlow(one)), ...repeated]
      .filter(({ problems }) => problems.length > 0);
    assert.deepEqual(failed.map((one) => formatFailure(one, measure)), []);
  });
}
