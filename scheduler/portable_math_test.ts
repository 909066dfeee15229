/** Tests of `exp` and `log` against `Math.exp` and `Math.log`. */
import assert from "node:assert/strict";
import { exp, log } from "./portable_math.ts";

Deno.test("exp and log agree with Math to 13 digits", () => {
  assert.deepEqual([exp(0), log(1)], [1, 0]);
  for (let x = -64; x <= 64; x += 0.37) {
    assert.ok(Math.abs(exp(x) / Math.exp(x) - 1) < 1e-13, `${x}`);
  }
  for (let x = 2; x < 20_000; x++) assert.ok(Math.abs(log(x) / Math.log(x) - 1) < 1e-13, `${x}`);
});
