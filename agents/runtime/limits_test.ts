/** Tests of the reports of reached limits: log, list and metrics. */
import assert from "node:assert/strict";
import { Limits } from "./limits.ts";

const FULL = { what: "it is full", advice: "empty it" };

function open() {
  const time = { millis: 0 };
  const logged: string[] = [];
  const limits = new Limits({
    clock: { nowMillis: () => time.millis },
    log: (level, message) => void logged.push(`${level} ${message}`),
  });
  const samples = () => limits.metrics().filter((line) => !line.startsWith("#"));
  return { limits, logged, samples, time };
}

Deno.test("a limit that is hit is logged once a minute, counted, and shown for a minute", () => {
  const { limits, logged, samples, time } = open();
  for (; time.millis <= 70_000; time.millis += 10_000) limits.hit("a", () => FULL);
  assert.deepEqual(logged, ["warn it is full", "warn it is full"]);
  assert.deepEqual(limits.reached(), [{ limit: "a", ...FULL }]);
  assert.equal(samples()[0], 'balsa_limit_reached{limit="a"} 1');
  time.millis += 60_000;
  assert.deepEqual(limits.reached(), []);
  assert.deepEqual(samples(), [
    'balsa_limit_reached{limit="a"} 0',
    'balsa_limit_rejections_total{limit="a"} 8',
  ]);
});

Deno.test("a held limit is shown until it ends, and a flapping one does not fill the log", () => {
  const { limits, logged, time } = open();
  for (let i = 0; i < 5; i++) {
    limits.hold("a", FULL);
    assert.equal(limits.reached().length, 1);
    limits.hold("a", null);
    assert.deepEqual(limits.reached(), []);
    time.millis += 1_000;
  }
  assert.deepEqual(logged, ["warn it is full", "info the server is below a limit again"]);
});

Deno.test("a followed problem is shown while it lasts, and does not affect readiness", () => {
  const limits = new Limits({ clock: { nowMillis: () => 0 }, log: () => {} });
  const problems = [{ what: "failed", advice: "repair it" }];
  limits.follow("snapshots", () => problems[0] ?? null);
  assert.deepEqual(limits.reached(), [{ limit: "snapshots", ...problems[0] }]);
  assert.equal(limits.held().size, 0);
  problems.pop();
  assert.deepEqual(limits.reached(), []);
});
