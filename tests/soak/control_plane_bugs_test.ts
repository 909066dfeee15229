/**
 * The simulation detects each mistake that is added to a controller, by the problem that it causes.
 * The same seed converges without the mistake.
 */
import assert from "node:assert/strict";
import { type Bug, BUGS, settingsWith } from "../control_plane/sim/bugs.ts";
import { formatFailure, runSeed } from "../control_plane/sim/run.ts";

/**
 * Seeds tried for one mistake. The first shows it, until a change of the product alters the run;
 * the rarest mistake shows in few seeds.
 */
const SEEDS = 400;

/** @returns the first seed with the expected problem */
async function find(bug: Bug): Promise<number | null> {
  const undo = bug.patch?.() ?? (() => {});
  try {
    for (let seed = bug.seed; seed < bug.seed + SEEDS; seed++) {
      const { problems } = await runSeed({ seed, settings: settingsWith(bug) });
      if (problems.some((problem) => bug.problem.test(problem))) return seed;
    }
    return null;
  } finally {
    undo();
  }
}

for (const bug of BUGS) {
  Deno.test(`the simulation detects: ${bug.name}`, async () => {
    const seed = await find(bug);
    assert.ok(seed !== null, `none of ${SEEDS} seeds has the problem ${bug.problem}`);
    if (seed !== bug.seed) console.log(`detected by seed ${seed}; set it in bugs.ts to save time`);
    const { problems } = await runSeed({ seed });
    assert.ok(problems.length === 0, `without the mistake, ${formatFailure({ seed }, problems)}`);
  });
}
