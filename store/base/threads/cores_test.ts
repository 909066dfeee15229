import assert from "node:assert/strict";
import { parseCores, planThreads } from "./cores.ts";

Deno.test("machines with fewer than four cores get no threads, others leave cores free", () => {
  for (const cores of [1, 2, 3]) {
    const none = { socketThreads: 0, syncsInBackground: false };
    assert.deepEqual(planThreads(cores), none);
  }
  const counts = [4, 8, 16, 256].map((cores) => planThreads(cores).socketThreads);
  assert.deepEqual(counts, [1, 2, 4, 4]);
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
