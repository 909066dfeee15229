import assert from "node:assert/strict";
import { parseCores, parseWorkers, planThreads } from "./cores.ts";

Deno.test("machines with fewer than four cores get no threads, others leave cores free", () => {
  for (const cores of [1, 2, 3]) {
    const none = { socketThreads: 0, writeThreads: 0, syncsInBackground: false };
    assert.deepEqual(planThreads(cores), none);
  }
  const counts = [4, 8, 16, 256].map(planThreads)
    .map(({ socketThreads, writeThreads }) => [socketThreads, writeThreads]);
  assert.deepEqual(counts, [[1, 2], [2, 4], [4, 8], [4, 8]]);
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

Deno.test("a number of workers can be 0, and an invalid one is an error that names the variable", () => {
  assert.deepEqual(["0", " 8\r\n"].map(parseWorkers), [0, 8]);
  for (const text of ["-1", "1.5", "auto", "65"]) {
    assert.throws(() => parseWorkers(text), /^CoresError: BALSA_WORKERS is ".+": set it to/);
  }
});
