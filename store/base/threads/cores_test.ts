import assert from "node:assert/strict";
import { parseCores, planThreads } from "./cores.ts";

Deno.test("only machines with four or more cores sync a fast disk in the background", () => {
  const plans = [1, 3, 4, 256].map((cores) => planThreads(cores).syncsInBackground);
  assert.deepEqual(plans, [false, false, true, true]);
});

Deno.test("a number of cores is a positive whole number, or an error that names the variable", () => {
  assert.deepEqual(["8", " 8\r\n", "008"].map(parseCores), [8, 8, 8]);
  for (const text of ["0", "-1", "1.5", "500m", "auto", "1e1", "0x8", "99999"]) {
    assert.throws(
      () => parseCores(text),
      /^CoresError: BALSA_CORES is ".+": set it to a whole number/,
    );
  }
});
