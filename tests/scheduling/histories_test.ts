/** Runs some seeds of the scheduler's histories; `main.ts` runs any number. */
import assert from "node:assert/strict";
import { scaled } from "../scale.ts";
import { formatFailure, runHistory } from "./run.ts";

Deno.test("the scheduler is right through histories with faults and restarts", async () => {
  let checkedVictims = 0;
  for (let seed = 1; seed <= scaled(300); seed++) {
    const { problems, counts } = await runHistory(seed);
    assert.ok(problems.length === 0, formatFailure(seed, problems));
    checkedVictims += counts.checkedVictims;
  }
  assert.ok(checkedVictims > 0);
});

Deno.test("a seed gives the same history each time", async () => {
  const traces: string[][] = [[], []];
  for (const trace of traces) await runHistory(1, (line) => trace.push(line));
  assert.deepEqual(traces[0], traces[1]);
});
