/**
 * Tests of the audit modes: which requests wait for the backend, which events are dropped, and how
 * large events are truncated.
 */
import assert from "node:assert/strict";
import { HandClock } from "../../../tests/fakes/api_server.ts";
import { type AuditBackend, type AuditMode, Delivery, type DeliveryOptions } from "./delivery.ts";
import type { Log } from "../interfaces.ts";
import { AuditEvent } from "../requests/event.ts";
import { AuditTrail } from "../requests/trail.ts";

const MEMBERS = {
  kind: "Event",
  auditID: "1",
  stage: "ResponseComplete",
  requestURI: "/api",
  verb: "create",
  user: { username: "ann", groups: ["a", "b"] },
  sourceIPs: ["10.0.0.1"],
  objectRef: { namespace: "default" },
  responseStatus: { code: 201 },
  requestReceivedTimestamp: "2026-01-02T03:04:05.000000Z",
  annotations: { "authorization.k8s.io/decision": "allow" },
};
const event = (objects = "", mayHaveObjects = true) =>
  new AuditEvent(MEMBERS, objects, mayHaveObjects);

const OPTIONS: DeliveryOptions = {
  mode: "batch",
  bufferSize: 4,
  batchMaxSize: 2,
  batchMaxWaitMillis: 1000,
  throttle: null,
  truncate: null,
};

/** A backend that completes each call when the test resolves it. */
function handBackend(hasSeamlessBatches = false) {
  const batches: (readonly string[])[] = [];
  const answers: ((isTaken: boolean) => void)[] = [];
  const backend: AuditBackend = {
    plugin: "hand",
    hasSeamlessBatches,
    encode: (one) => one.json,
    deliver(events) {
      batches.push(events);
      return new Promise((resolve) => void answers.push(resolve));
    },
    hurry: () => {},
    close: () => {},
  };
  return { backend, batches, answers };
}

const quiet = () => ({ clock: new HandClock(), log: () => {} });

const turns = async (count = 5) => {
  for (let i = 0; i < count; i++) await Promise.resolve();
};

const MODES: readonly (readonly [mode: AuditMode, isTaken: boolean, mayGoOn: boolean | null])[] = [
  ["batch", true, null],
  ["batch", false, null],
  ["blocking", true, true],
  ["blocking", false, true],
  ["blocking-strict", true, true],
  ["blocking-strict", false, false],
];

for (const [mode, isTaken, mayGoOn] of MODES) {
  const backendWord = isTaken ? "stores" : "loses";
  const outcome = mayGoOn === null ? "doesn't wait" : mayGoOn ? "waits and continues" : "fails";
  Deno.test(`audit mode ${mode}: a request ${outcome} if the backend ${backendWord} its event`, async () => {
    const { backend, batches, answers } = handBackend();
    const sink = new Delivery(backend, { ...OPTIONS, mode, batchMaxSize: 1 }, quiet());
    const waiting = sink.write(event());
    await turns();
    assert.equal(batches.length, 1);
    let said: boolean | null = null;
    void waiting?.then((response) => said = response);
    await turns();
    assert.equal(said, null, "the request waits for the backend");
    answers[0](isTaken);
    await sink.close();
    assert.equal(said, mayGoOn);
    assert.deepEqual([sink.written, sink.dropped], isTaken ? [1, 0] : [0, 1]);
  });
}

Deno.test("audit delivery: a webhook gets concurrent batches, a file all waiting events", async () => {
  const server = handBackend();
  const toServer = new Delivery(server.backend, OPTIONS, quiet());
  const file = handBackend(true);
  const toFile = new Delivery(file.backend, { ...OPTIONS, batchMaxSize: 1 }, quiet());
  for (let i = 0; i < 4; i++) {
    toServer.write(event());
    toFile.write(event());
  }
  await turns();
  assert.deepEqual(server.batches.map(({ length }) => length), [2, 2]);
  assert.deepEqual(file.batches.map(({ length }) => length), [4]);
  for (const answer of [...server.answers, ...file.answers]) answer(true);
  await Promise.all([toServer.close(), toFile.close()]);
});

Deno.test("audit delivery: closing ignores the rate limit and the batch timer", async () => {
  const { backend, batches, answers } = handBackend();
  const throttle = { qps: 0.001, burst: 1 };
  const sink = new Delivery(backend, { ...OPTIONS, throttle }, quiet());
  for (let i = 0; i < 3; i++) sink.write(event());
  await turns();
  assert.deepEqual(batches.map(({ length }) => length), [2]);
  const closed = sink.close();
  await turns(20);
  assert.deepEqual(batches.map(({ length }) => length), [2, 1]);
  for (const answer of answers) answer(true);
  await closed;
  assert.equal(sink.written, 3);
});

const TRUNCATED: readonly (readonly [
  name: string,
  objects: string,
  mayHaveObjects: boolean,
  maxEventBytes: number,
  expected: "whole" | "truncated" | "lost",
])[] = [
  ["an event within the limit is unchanged", ',"requestObject":{}', true, 1000, "whole"],
  [
    "large objects are removed from an event",
    `,"requestObject":"${"é".repeat(400)}"`,
    true,
    1000,
    "truncated",
  ],
  [
    "an event that is too large without objects is dropped",
    ',"requestObject":{}',
    true,
    100,
    "lost",
  ],
  ["an event whose level has no objects is dropped, not truncated", "", false, 100, "lost"],
];

for (const [name, objects, mayHaveObjects, maxEventBytes, expected] of TRUNCATED) {
  Deno.test(`audit truncation: ${name}`, async () => {
    const { backend, batches, answers } = handBackend();
    const truncate = { maxEventBytes, maxBatchBytes: 2000 };
    const options = { ...OPTIONS, batchMaxSize: 1, truncate };
    const sink = new Delivery(backend, options, quiet());
    sink.write(event(objects, mayHaveObjects));
    await turns();
    answers[0]?.(true);
    await sink.close();
    assert.equal(sink.dropped, expected === "lost" ? 1 : 0);
    if (expected === "lost") return;
    const sent = JSON.parse(batches[0][0]);
    assert.equal("requestObject" in sent, expected === "whole");
    assert.deepEqual(sent.annotations, {
      ...MEMBERS.annotations,
      ...(expected === "truncated" ? { "audit.k8s.io/truncated": "true" } : {}),
    });
  });
}

Deno.test("audit truncation: a batch beyond the size limit is split", async () => {
  const { backend, batches, answers } = handBackend();
  const size = event().json.length;
  const truncate = { maxEventBytes: size, maxBatchBytes: 2 * size };
  const options = { ...OPTIONS, batchMaxSize: 4, truncate };
  const sink = new Delivery(backend, options, quiet());
  for (let i = 0; i < 4; i++) sink.write(event());
  await turns(20);
  const closed = sink.close();
  await turns(20);
  for (const answer of answers) answer(true);
  await closed;
  assert.deepEqual(batches.map(({ length }) => length), [2, 2]);
});

Deno.test("audit log: format legacy is one line of text per event", () => {
  assert.equal(
    event().legacy,
    '2026-01-02T03:04:05.000000Z AUDIT: id="1" stage="ResponseComplete" ip="10.0.0.1" ' +
      'method="create" user="ann" groups="\\"a\\",\\"b\\"" as="<self>" asgroups="<lookup>" ' +
      'user-agent="" namespace="default" uri="/api" response="201"',
  );
});

Deno.test("audit delivery: events of a failed call are counted as dropped, and later ones are sent", async () => {
  const { backend, batches, answers } = handBackend();
  const { deliver } = backend;
  let isBroken = true;
  const faulty = {
    ...backend,
    deliver: (events: readonly string[]) =>
      isBroken ? Promise.reject(new TypeError("a bug")) : deliver(events),
  };
  const sink = new Delivery(faulty, { ...OPTIONS, batchMaxSize: 1 }, quiet());
  sink.write(event());
  await turns(20);
  isBroken = false;
  sink.write(event());
  await turns(20);
  assert.equal(batches.length, 1);
  answers[0](true);
  await sink.close();
  assert.deepEqual([sink.written, sink.dropped], [1, 1]);
});

/** A delivery to a backend that completes no call until the test ends it. */
function stalled(options: Partial<DeliveryOptions>) {
  const { backend, batches, answers } = handBackend();
  const clock = new HandClock();
  const lines: string[] = [];
  const log: Log = (_level, message, fields) =>
    void lines.push(`${message}: ${fields?.reason}; repeated ${fields?.repeated ?? 0}`);
  const sink = new Delivery(backend, { ...OPTIONS, ...options }, { clock, log });
  const respondToAll = async () => {
    for (const answer of answers) answer(true);
    await turns(20);
  };
  return { sink, batches, clock, lines, respondToAll };
}

Deno.test("audit delivery: beyond 64 MiB events lose their objects, beyond 80 MiB they are dropped, and both are logged", async () => {
  const { sink, batches, lines, respondToAll } = stalled({ mode: "blocking-strict" });
  // 3 MiB in UTF-8, and a third as many characters.
  const large = () => event(`,"requestObject":"${"€".repeat(1 << 20)}"`);
  for (let i = 0; i < 30; i++) void sink.write(large());
  const isTruncated = batches.map(([text]) => text.includes('"audit.k8s.io/truncated":"true"'));
  assert.deepEqual(isTruncated, Array.from({ length: 30 }, (_, at) => at >= 21));
  assert.equal(sink.dropped, 0);

  const wide = new AuditEvent({ ...MEMBERS, requestURI: "x".repeat(1 << 20) }, "", false);
  for (let i = 0; i < 16; i++) void sink.write(wide);
  assert.equal(await sink.write(wide), false, "a strict request fails");
  assert.equal(sink.dropped, 1);
  assert.deepEqual(lines, [
    "removed the objects of an audit event: more than 64 MiB of events would wait for the backend; repeated 0",
    "dropped an audit event: 80 MiB of events wait for the backend; repeated 0",
  ]);

  await respondToAll();
  void sink.write(large());
  assert(batches.at(-1)![0].includes("requestObject"), "delivered events free their bytes");
  await respondToAll();
  await sink.close();
});

Deno.test("audit delivery: a full buffer is logged once a minute, with the number of dropped events", () => {
  const { sink, clock, lines } = stalled({ batchMaxSize: 9, batchMaxWaitMillis: 3_600_000 });
  for (let i = 0; i < 10; i++) sink.write(event());
  clock.advance(60_000);
  sink.write(event());
  assert.deepEqual(lines, [
    "dropped an audit event: 4 events wait for the backend; repeated 0",
    "dropped an audit event: 4 events wait for the backend; repeated 5",
  ]);
  assert.equal(sink.dropped, 7);
});

Deno.test("audit trail: a list of more than 64 MiB is not encoded to its end, and its event is marked and logged", async () => {
  const { sink, batches, lines, respondToAll } = stalled({ mode: "blocking" });
  const start = { auditId: "1", receivedMillis: 0, requestUri: "/", verb: "list", user: null };
  const trail = new AuditTrail(
    { ...start, sourceIps: [], userAgent: "", objectRef: null, annotations: {} },
    { level: "RequestResponse", omitStages: ["RequestReceived"], omitManagedFields: false },
    { nowMillis: () => 0, write: (one) => sink.write(one) },
  );
  // Together they exceed the maximum length of a string.
  const items = new Array(1000).fill({ metadata: {}, data: "x".repeat(1 << 20) });
  trail.responded(() => ({ kind: "list", head: { kind: "ConfigMapList" }, items }));
  trail.complete(200);
  const sent = JSON.parse(batches[0][0]);
  assert.equal(sent.responseObject, undefined);
  assert.equal(sent.annotations["audit.k8s.io/truncated"], "true");
  assert.match(lines.join(), /^removed the objects of an audit event/);
  await respondToAll();
});
