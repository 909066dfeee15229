/** Tests of the delays of retries. */
import assert from "node:assert/strict";
import { Retries } from "./retries.ts";

const [NOW_MILLIS, HOUR_MILLIS] = [1e12, 3_600_000];

Deno.test("retries: a clock that is set back does not lengthen the delays", () => {
  const retries = new Retries();
  assert.equal(retries.delayMillis("team/a", NOW_MILLIS), 5);
  assert.equal(retries.delayMillis("team/b", NOW_MILLIS - HOUR_MILLIS), 5);
  assert.equal(retries.delayMillis("team/a", NOW_MILLIS - HOUR_MILLIS + 5), 10);
});
