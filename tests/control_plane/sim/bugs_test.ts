/** Tests of the simulation, which detects each mistake that is added to a controller. */
import assert from "node:assert/strict";
import { type Bug, BUGS, settingsWith } from "./bugs.ts";
import { runSeed } from "./run.ts";

/**
 * Seeds tried for one mistake. The first shows it, until a change of the product alters the run;
 * the rarest mistake shows in about one seed of 50.
 */
const SEEDS = 400;

async function isNoticed(bug: Bug): Promise<boolean> {
  const undo = bug.patch?.() ?? (() => {});
  try {
    for (let at = 0; at < SEEDS; at++) {
      const { problems } = await runSeed({ seed: bug.seed + at, settings: settingsWith(bug) });
      if (problems.length > 0) return true;
    }
    return false;
  } finally {
    undo();
  }
}

for (const bug of BUGS) {
  Deno.test(`the simulation detects: ${bug.name}`, async () => {
    assert.ok(await isNoticed(bug), `${SEEDS} seeds converge although ${bug.name}`);
  });
}
