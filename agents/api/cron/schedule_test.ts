/**
 * Tests of cron schedules, compared with results of robfig/cron and a search through all minutes.
 */
import assert from "node:assert/strict";
import fc from "fast-check";
import { parseSchedule, type Schedule } from "./schedule.ts";
import { isTimeZone, TimeZone } from "./time_zone.ts";
import { scaled } from "../../../tests/scale.ts";

function scheduleOf(text: string, zone?: string): Schedule {
  const parsed = parseSchedule(text, zone);
  assert.ok(parsed.kind === "ok", text);
  return parsed.schedule;
}

function timesOf(text: string, { after, zone = "UTC", count = 2 }: Case): string[] {
  const schedule = scheduleOf(text, zone);
  const found: string[] = [];
  for (let at = Date.parse(after); found.length < count;) {
    const next = schedule.next(at);
    if (next === undefined) break;
    found.push(new TimeZone(zone).format(next / 1000).slice(0, 16));
    at = next;
  }
  return found;
}

interface Case {
  readonly after: string;
  readonly zone?: string;
  readonly count?: number;
}

const AFTER = "2026-01-02T03:04:05Z";
const berlin = (after: string): Case => ({ after, zone: "Europe/Berlin" });

Deno.test("schedule: returns the next times", () => {
  const cases: readonly [string, Case, string[]][] = [
    ["*/20 * * * *", { after: AFTER }, ["2026-01-02T03:20", "2026-01-02T03:40"]],
    ["5/20 3 ? * *", { after: AFTER }, ["2026-01-02T03:05", "2026-01-02T03:25"]],
    ["0 0 13 * fri", { after: AFTER }, ["2026-01-09T00:00", "2026-01-13T00:00"]],
    ["0 0 */2 * FRI", { after: AFTER }, ["2026-01-03T00:00", "2026-01-05T00:00"]],
    ["0 12 29 feb *", { after: AFTER }, ["2028-02-29T12:00"]],
    ["0 0 31 2 *", { after: AFTER }, []],
    [", * * * *", { after: AFTER }, []],
    ["@weekly", { after: AFTER }, ["2026-01-04T00:00", "2026-01-11T00:00"]],
    ["@every 1h30m", { after: AFTER }, ["2026-01-02T04:34", "2026-01-02T06:04"]],
    // With daylight saving time, 02:30 does not exist on one night and occurs twice on another.
    ["30 2 * * *", berlin("2026-03-28T12:00:00Z"), ["2026-03-30T02:30", "2026-03-31T02:30"]],
    ["30 2 * * *", berlin("2026-10-24T12:00:00Z"), ["2026-10-25T02:30", "2026-10-25T02:30"]],
  ];
  for (const [text, at, expected] of cases) {
    assert.deepEqual(timesOf(text, { ...at, count: Math.max(1, expected.length) }), expected, text);
  }
});

Deno.test("schedule: rejects invalid schedules with the messages of robfig/cron", () => {
  const cases: readonly [string, string][] = [
    ["", "empty spec string"],
    ["* * * *", "expected exactly 5 fields, found 4: [* * * *]"],
    ["60 * * * *", "end of range (60) above maximum (59): 60"],
    ["* * 0 * *", "beginning of range (0) below minimum (1): 0"],
    ["* * * * 7", "end of range (7) above maximum (6): 7"],
    ["5-2 * * * *", "beginning of range (5) beyond end of range (2): 5-2"],
    ["*/0 * * * *", "step of range should be a positive number: */0"],
    ["1-2-3 * * * *", "too many hyphens: 1-2-3"],
    ["*/2/3 * * * *", "too many slashes: */2/3"],
    ["x * * * *", 'failed to parse int from x: strconv.Atoi: parsing "x": invalid syntax'],
    ["@fortnightly", "unrecognized descriptor: @fortnightly"],
  ];
  for (const [text, message] of cases) {
    assert.deepEqual(parseSchedule(text), { kind: "error", message });
  }
});

const part = (min: number, max: number) =>
  fc.oneof(
    fc.constant("*"),
    fc.integer({ min, max }).map(String),
    fc.tuple(fc.integer({ min, max }), fc.integer({ min, max }))
      .map(([a, b]) => `${Math.min(a, b)}-${Math.max(a, b)}`),
    fc.integer({ min: 2, max: 20 }).map((step) => `*/${step}`),
  );

Deno.test("schedule: the next time is the first minute that matches", () => {
  const fields = fc.tuple(part(0, 59), part(0, 23), part(1, 31), part(1, 12), part(0, 6));
  const start = Date.parse("2026-01-01T00:00:00Z");
  fc.assert(
    fc.property(fields, fc.nat(500_000), (texts, minutes) => {
      const at = start + minutes * 60_000;
      const next = scheduleOf(texts.join(" ")).next(at) ?? Infinity;
      const isMatch = (millis: number) => matches(texts, new Date(millis));
      for (let after = at + 60_000; after < Math.min(next, at + 3e8); after += 60_000) {
        assert.ok(!isMatch(after), new Date(after).toISOString());
      }
      if (next !== Infinity) assert.ok(isMatch(next));
    }),
    { numRuns: scaled(60) },
  );
});

/** A simple model of the matching rule, field by field. */
function matches(texts: readonly string[], date: Date): boolean {
  const shown = [
    date.getUTCMinutes(),
    date.getUTCHours(),
    date.getUTCDate(),
    date.getUTCMonth() + 1,
    date.getUTCDay(),
  ];
  const [minute, hour, day, month, weekday] = texts.map((text, index) => {
    const [range, step] = text.split("/");
    const least = index === 2 || index === 3 ? 1 : 0;
    if (step !== undefined) return (shown[index] - least) % Number(step) === 0;
    const [first, last = first] = range.split("-").map(Number);
    return range === "*" || (shown[index] >= first && shown[index] <= last);
  });
  const isOneAny = texts[2] === "*" || texts[4] === "*";
  return minute && hour && month && (isOneAny ? day && weekday : day || weekday);
}

Deno.test("time zones: accepts IANA names only", () => {
  const names = ["UTC", "Europe/Berlin", "europe/berlin", "Mars/Base", "+01:00", "Local", ""];
  assert.deepEqual(names.filter(isTimeZone), ["UTC", "Europe/Berlin", "europe/berlin"]);
});
