/** Runs some seeds of the histories of progress; `main.ts --progress` runs any number. */
import assert from "node:assert/strict";
import { scaled } from "../scale.ts";
import { runProgress } from "./progress/run.ts";
import { formatFailure } from "./run.ts";

// More than 64 nodes are decided in lanes.
for (const [fullNodes, seeds] of [[0, scaled(1000)], [70, scaled(200)]]) {
  Deno.test(`the scheduler makes progress if attempts take time, with ${fullNodes} full nodes`, () => {
    let checkedGangs = 0;
    for (let seed = 1; seed <= seeds; seed++) {
      const { problems, counts } = runProgress(seed, fullNodes);
      const flags = ["--progress", `--full-nodes ${fullNodes}`];
      assert.ok(problems.length === 0, formatFailure(seed, problems, flags));
      checkedGangs += counts.checkedGangs;
    }
    assert.ok(checkedGangs > 0);
  });
}
