/** Tests of the times in results. */
import assert from "node:assert/strict";
import { formatRoughly } from "./duration.ts";

Deno.test("a duration has its largest unit and the next one", () => {
  assert.deepEqual(
    [0, 59.9, 90, 3599, 7200, 7530, 97_500].map((seconds) => formatRoughly(1000 * seconds)),
    ["0s", "59s", "1m30s", "59m59s", "2h", "2h5m", "1d3h"],
  );
});
