/** Tests that a pod which is read by its differences equals the same pod read by itself. */
import assert from "node:assert/strict";
import fc from "fast-check";
import { encodeUtf8 } from "../../api/text/utf8.ts";
import { readStored, shareReading } from "./stored_reading.ts";
import { scaled } from "../../../tests/scale.ts";

const TIME = "2026-01-01T00:00:00Z";
const POD = JSON.stringify({
  kind: "Pod",
  apiVersion: "v1",
  metadata: {
    name: "web-1",
    labels: { app: "web" },
    // Edits change the length so little that the texts are compared.
    annotations: { long: "x".repeat(4000) },
    creationTimestamp: TIME,
    managedFields: [{ manager: "m", time: TIME, fieldsV1: { 'k:{"ip":"10.0.0.1"}': { ".": {} } } }],
    generation: 2,
  },
  spec: {
    nodeName: "one",
    containers: [{ name: "c", args: ["a", "b"], resources: { requests: { cpu: "100m" } } }],
    volumes: [{ name: "v", emptyDir: { sizeLimit: "1Gi" } }],
  },
  status: {
    conditions: [{ type: "Ready", status: "True", lastProbeTime: null, lastTransitionTime: null }],
    startTime: TIME,
  },
});
const FIRST = POD.indexOf("xxx");
const OTHER = JSON.stringify({ metadata: {}, spec: { containers: [] }, status: {} });

const read = (text: string) => readStored("/registry/pods/default/web", encodeUtf8(text), 7);

function isDeeplyFrozen(value: unknown): boolean {
  return typeof value !== "object" || value === null ||
    Object.isFrozen(value) && Object.values(value).every(isDeeplyFrozen);
}

Deno.test("pods that differ only in strings share their other parts", () => {
  const first = read(POD)!.object;
  const text = POD.replace("web-1", "web-2").replace("10.0.0.1", "10.0.0.22")
    .replaceAll("00:00Z", "00:07Z");
  const second = read(text)!.object;
  assert.equal(second.spec, first.spec);
  assert.equal(second.metadata.labels, first.metadata.labels);
  assert.equal(second.status.conditions, first.status.conditions);
  assert.equal(JSON.stringify(second).replace(',"resourceVersion":"7"', ""), text);
  assert.equal(JSON.stringify(first).replace(',"resourceVersion":"7"', ""), POD);
});

Deno.test("shared bytes are decoded once, also for other revisions", () => {
  const value = encodeUtf8(POD);
  const at = (revision: number) =>
    readStored("/registry/pods/default/web", value, revision)!.object;
  assert.notEqual(at(7), at(7));
  shareReading(value);
  assert.equal(at(7), at(7));
  assert.equal(at(7).spec, at(8).spec);
  assert.equal(JSON.stringify(at(9)).replace(',"resourceVersion":"9"', ""), POD);
  assert.notEqual(at(9).metadata.resourceVersion, at(10).metadata.resourceVersion);
  assert(Object.isFrozen(at(10)) && Object.isFrozen(at(10).metadata));
});

Deno.test("the result for a text does not depend on the pods that were read before", () => {
  const strings = [...POD.matchAll(/"(?:[^"\\]|\\.)*"/g)].filter(([text]) => text.length < 100);
  const values = ["", "z", "1000m", "1024Mi", "2026-01-01T02:00:00+02:00", "2027-01-01T00:00:00Z"]
    .concat('a"b', "\n", "\u0001", "é", "__proto__", "name").map((one) => JSON.stringify(one));
  const ofString = fc.tuple(fc.constantFrom(...strings), fc.constantFrom(...values, "null", "1"))
    .map(([{ index, 0: old }, text]) => ({ at: index, length: old.length, text }));
  const ofCharacter = fc.record({
    at: fc.nat(POD.length - 4000).map((at) => at < FIRST ? at : at + 4000),
    length: fc.nat(1),
    text: fc.constantFrom("", ...'"\\{}[],:0 \n'),
  });
  const edited = fc.array(fc.oneof({ weight: 4, arbitrary: ofString }, ofCharacter), {
    maxLength: 2,
  }).map((edits) =>
    edits.toSorted((a, b) => b.at - a.at)
      .reduce((pod, { at, length, text }) => pod.slice(0, at) + text + pod.slice(at + length), POD)
  );
  const property = fc.property(fc.array(edited, { maxLength: 6 }), (texts) => {
    read(POD);
    const results = texts.map(read);
    const alone = texts.map((text) => (read(OTHER), read(text)));
    assert.equal(JSON.stringify(results), JSON.stringify(alone));
    assert(results.every((result) => isDeeplyFrozen(result?.object)));
  });
  fc.assert(property, { numRuns: scaled(1500) });
});
