/** Messages that clients can trigger are logged once a minute, whatever their number and kinds. */
import { deepEqual, equal } from "node:assert/strict";
import { limitLog } from "./log_limit.ts";

function bench() {
  const lines: string[] = [];
  let now = 0;
  const log = limitLog(
    (level, message, fields) => lines.push(`${level} ${message} ${JSON.stringify(fields)}`),
    () => now,
  );
  return { lines, log, wait: (millis: number) => now += millis };
}

Deno.test("logs one kind once a minute, with the number of occurrences", () => {
  const { lines, log, wait } = bench();
  for (let i = 0; i < 1_000; i++) log("warn", "refused", { detail: "garbage", address: `a:${i}` });
  log("warn", "refused", { detail: "no certificate" });
  wait(60_000);
  log("warn", "refused", { detail: "garbage", address: "b:1" });
  deepEqual(lines, [
    'warn refused {"detail":"garbage","address":"a:0"}',
    'warn refused {"detail":"no certificate"}',
    'warn refused {"detail":"garbage","address":"b:1","repeated":999}',
  ]);
});

Deno.test("the number of kinds is bounded, and expired kinds free their slots", () => {
  const { lines, log, wait } = bench();
  for (let i = 0; i < 1_000; i++) log("warn", "refused", { detail: `${i} ${"x".repeat(5_000)}` });
  equal(lines.length, 64);
  equal(Math.max(...lines.map(({ length }) => length)) < 300, true);
  wait(60_000);
  log("warn", "refused", { detail: "another" });
  equal(lines.length, 65);
  equal(lines[64], 'warn refused {"detail":"another","omitted":936}');
});
