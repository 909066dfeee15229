/** Each mistake of `tests/planted/` makes its test fail. */
import assert from "node:assert/strict";
import { AREAS } from "../planted/areas.ts";
import { runPlanted } from "../planted/plant.ts";

// The unit tier is the control run: it has the same tests without the mistakes.
for (const { name, bugs } of AREAS) {
  for (const bug of bugs) {
    Deno.test(`planted in ${name}: ${bug.effect}`, async () => {
      const directory = await Deno.makeTempDir({ prefix: "planted-" });
      try {
        const outcome = await runPlanted(bug, directory);
        if (outcome.kind === "invalid") assert.fail(outcome.problem);
        assert.equal(outcome.kind, "detected", `${bug.testFile} passes: ${bug.test}`);
      } finally {
        await Deno.remove(directory, { recursive: true });
      }
    });
  }
}
