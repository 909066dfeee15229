import assert from "node:assert/strict";
import fc from "fast-check";
import {
  formatLabels,
  formatMetric,
  formatSample,
  parseLabels,
  parseSample,
} from "./metrics_text.ts";

Deno.test("a metric has a head and one line per value", () => {
  const labels = formatLabels({ path: 'C:\\"x"', text: "a\nb" });
  const lines = formatMetric({ name: "n", type: "gauge", help: "Help." }, [
    { labels: "", value: 1 },
    { labels, value: 0.5, atMillis: 1000.4 },
  ]);
  assert.deepEqual(lines, [
    "# HELP n Help.",
    "# TYPE n gauge",
    "n 1",
    String.raw`n{path="C:\\\"x\"",text="a\nb"} 0.5 1000`,
  ]);
});

Deno.test("a formatted sample is parsed unchanged; other lines are not samples", () => {
  const text = fc.string({ unit: fc.constantFrom(...'a n=,{}"\\\n\r') });
  const labels = fc.dictionary(fc.constantFrom("a", "pod", "le"), text, { noNullPrototype: true });
  const value = fc.oneof(fc.integer(), fc.constantFrom(0.5, 1e21, Infinity));
  const time = fc.option(fc.nat(), { nil: undefined });
  fc.assert(fc.property(labels, value, time, (labels, value, atMillis) => {
    const sample = { labels: formatLabels(labels), value, atMillis };
    assert.deepEqual(parseSample(formatSample("a:b", sample)), { name: "a:b", ...sample });
    assert.deepEqual(parseLabels(sample.labels), labels);
  }));
  for (const line of ["", "# HELP n 1", "n", "n{ 1", "n 1 x"]) {
    assert.equal(parseSample(line), null);
  }
});
