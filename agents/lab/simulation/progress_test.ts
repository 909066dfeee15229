/** Tests of the progress of an experiment. */
import assert from "node:assert/strict";
import { until } from "../../../tests/until.ts";
import { Progress } from "./progress.ts";

Deno.test("redirected progress has whole lines, also while no run ends", async () => {
  const written: string[] = [];
  const write = (text: string) => void written.push(text);
  const progress = new Progress(4, { isTerminal: false, intervalMillis: 5, write });
  progress.show(1);
  progress.showRunning(0.5);
  assert.equal(written.length, 0, "a short experiment prints nothing");
  await until(() => written.length > 1);
  progress.end();
  for (const line of written) {
    assert.match(line, /^1 of 4 runs, 37 % after \d+ s, about \d+ s left\n$/);
  }
});
