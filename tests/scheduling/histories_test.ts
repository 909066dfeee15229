/** Runs some seeds of the scheduler's histories; `main.ts` runs any number. */
import assert from "node:assert/strict";
import { scaled } from "../scale.ts";
import { formatFailure, runHistory } from "./run.ts";

/** Seeds beyond the first ones that reach a rare situation. */
const RARE = [
  // A policy stops a pod that repels the next one from all nodes of its zone.
  334,
  // The replacement of a stopped pod inherits a node, and needs a device there.
  451,
  // A policy stops a pod during its binding, and the eviction fails.
  502,
  // A pod is tried again before the cache shows that it has left `reservedFor`.
  724,
  // The report that clears a nomination fails, and the gang has become too small for an attempt.
  1112,
  // The victim of one pod of a gang frees a device for the next one, a moment after it is gone.
  1939,
];

Deno.test("the scheduler is right through histories with faults and restarts", async () => {
  let checkedVictims = 0;
  for (const seed of [...Array.from({ length: scaled(300) }, (_, at) => at + 1), ...RARE]) {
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
