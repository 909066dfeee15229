/** Tests of the soak's criterion, on calculated histories. */
import assert from "node:assert/strict";
import { evaluateSoak } from "./soak_verdict.ts";

/** Memory doubles in the first ten minutes, and has a cycle of five. */
function soak({ leakKb = 0, podsPerMinute = 2_400, restMb = 300, ttlSeconds = 60 }) {
  const minutes = Array.from({ length: 25 }, (_, at) => {
    const replacedPods = (at + 1) * podsPerMinute;
    const memoryMb = 170 + 17 * Math.min(at, 10) + 15 * (at % 5) + replacedPods * leakKb / 1000;
    return { seconds: 60 * (at + 1), memoryMb, replacedPods };
  });
  return evaluateSoak(minutes, restMb, ttlSeconds);
}

Deno.test("soak: memory that grows only until Events expire passes", () => {
  assert.deepEqual(soak({}), {
    kind: "passed",
    reason: "370 MB in minutes 11 to 15; 24000 replaced pods later, 370 MB in minutes 21 to 25 " +
      "(limit 394); 300 MB after the deletion (limit 370)",
  });
});

Deno.test("soak: a leak fails, on a slow and on a fast machine", () => {
  assert.equal(soak({ leakKb: 1.1 }).kind, "failed");
  assert.equal(soak({ leakKb: 1.1, podsPerMinute: 200 }).kind, "failed");
  assert.equal(soak({ leakKb: 0.5, podsPerMinute: 10_000 }).kind, "failed");
});

Deno.test("soak: a stalled load fails, and so does memory that stays after the deletion", () => {
  assert.equal(soak({ podsPerMinute: 0 }).kind, "failed");
  assert.equal(soak({ restMb: 380 }).kind, "failed");
});

Deno.test("soak: a run that ends before Events expire has no verdict", () => {
  assert.deepEqual(soak({ ttlSeconds: 3600 }), {
    kind: "no verdict",
    reason: "this --event-ttl needs 79 minutes of changes",
  });
});
