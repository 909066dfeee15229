/** Tests of DNS messages: encoding and decoding, and invalid input. */
import assert from "node:assert/strict";
import fc from "fast-check";
import {
  type Answer,
  datagramBytes,
  decodeQuery,
  encodeAnswer,
  encodeQuestionSection,
  encodeRefusal,
  type Query,
  RCODE,
  type ResourceRecord,
  TYPE,
} from "./message.ts";
import { parseLabels, readName } from "./name.ts";
import { answersOf, decodeReply, encodeQuestion, encodeReply } from "./reply.ts";

const RUNS = { numRuns: 300 };

function queryOf(name: string, type: number = TYPE.A, edns: Query["edns"] = null): Query {
  return {
    id: 4711,
    name,
    type,
    class: 1,
    isRecursionDesired: true,
    isCheckingDisabled: false,
    questionBytes: encodeQuestionSection(name, type)!,
    edns,
  };
}

function answerOf(answers: readonly ResourceRecord[]): Answer {
  return { rcode: 0, isAuthoritative: true, answers, authority: [], additional: [] };
}

/** Plain objects, as those that are read. */
const plain = <T>(fields: { [K in keyof T]: fc.Arbitrary<T[K]> }) =>
  fc.record(fields, { noNullPrototype: true });
const label = fc.string({ unit: fc.constantFrom(..."abcxyz0-_"), minLength: 1, maxLength: 20 });
const name = fc.array(label, { minLength: 1, maxLength: 6 }).map((labels) => labels.join("."));
const data = fc.oneof(
  plain({
    type: fc.constant(TYPE.CNAME),
    data: plain({ kind: fc.constant("name"), target: name }),
  }),
  plain({
    type: fc.constant(TYPE.SRV),
    data: plain({
      kind: fc.constant("srv"),
      priority: fc.nat(65_535),
      weight: fc.nat(65_535),
      port: fc.nat(65_535),
      target: name,
    }),
  }),
  plain({
    type: fc.constant(TYPE.A),
    data: plain({
      kind: fc.constant("bytes"),
      bytes: fc.uint8Array({ minLength: 4, maxLength: 4 }),
    }),
  }),
);
const records = fc.array(
  fc.tuple(name, fc.nat(100_000), data).map(([name, ttlSeconds, rest]) =>
    ({ name, ttlSeconds, ...rest }) as ResourceRecord
  ),
  { minLength: 1, maxLength: 12 },
);

Deno.test("records with compressed names are decoded unchanged", () => {
  fc.assert(
    fc.property(name, records, (asked, written) => {
      const query = queryOf(asked);
      const bytes = encodeAnswer(query, answerOf(written), 65_535);
      const reply = decodeReply(bytes, query.id, query);
      assert.deepEqual(answersOf(reply!), written);
    }),
    RUNS,
  );
});

Deno.test("a response is never longer than the client's limit, and is marked as truncated if records are missing", () => {
  fc.assert(
    fc.property(name, records, fc.integer({ min: 300, max: 600 }), (asked, written, limit) => {
      const query = queryOf(asked, TYPE.A, { udpBytes: limit, version: 0, dnssec: false });
      const bytes = encodeAnswer(query, answerOf(written), limit);
      const reply = decodeReply(bytes, query.id, query)!;
      const kept = answersOf(reply);
      assert(bytes.length <= limit);
      assert.deepEqual(kept, written.slice(0, kept.length));
      assert.equal(reply.isTruncated, kept.length < written.length);
    }),
    RUNS,
  );
});

Deno.test("no sequence of bytes makes the decoder throw an error or loop forever", () => {
  const query = queryOf("a.example");
  const good = encodeAnswer(
    query,
    answerOf([
      {
        name: "b.example",
        type: TYPE.CNAME,
        ttlSeconds: 5,
        data: { kind: "name", target: "c.example" },
      },
    ]),
    512,
  );
  const changed = fc.array(fc.tuple(fc.nat(good.length - 1), fc.nat(255)), { maxLength: 6 })
    .map((changes) => {
      const bytes = good.slice();
      for (const [at, value] of changes) bytes[at] = value;
      return bytes;
    });
  fc.assert(
    fc.property(fc.oneof(fc.uint8Array({ maxLength: 200 }), changed), (bytes) => {
      decodeQuery(bytes);
      const asked = bytes.slice();
      if (asked.length > 2) asked[2] &= 0x7f;
      const read = decodeQuery(asked);
      if (read.kind === "query") encodeAnswer(read.query, answerOf([]), 512);
      const reply = decodeReply(bytes, query.id, query);
      if (reply !== null) {
        encodeReply(reply, query, { ageSeconds: 1, leastSeconds: 0, limitBytes: 512 });
      }
    }),
    { ...RUNS, numRuns: 3_000 },
  );
});

Deno.test("a compressed name that points to itself, forward or into the header is rejected", () => {
  const header = [0, 1, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0];
  const cases = {
    "itself": [0xc0, 12],
    "forward": [0xc0, 20],
    "the header": [0xc0, 2],
    "a circle": [1, 97, 0xc0, 12],
    "nowhere": [0xc0],
    "a label of another kind": [0x41, 97, 0],
    "no end": [3, 97, 98],
  };
  for (const [what, bytes] of Object.entries(cases)) {
    const message = Uint8Array.from([...header, ...bytes, ...new Array(8).fill(1)]);
    if (what === "nowhere" || what === "no end") {
      assert.throws(() => readName(Uint8Array.from([...header, ...bytes]), 12), what);
    } else assert.deepEqual(decodeQuery(message), { kind: "refused", id: 1, rcode: 1 }, what);
  }
});

Deno.test("dots and other bytes within labels are escaped", () => {
  const bytes = Uint8Array.from([...new Array(12).fill(0), 4, 65, 46, 92, 200, 1, 66, 0]);
  const read = readName(bytes, 12);
  assert.equal(read.name, "a\\.\\\\\\200.b");
  assert.deepEqual(parseLabels(read.name), [Uint8Array.of(97, 46, 92, 200), Uint8Array.of(98)]);
  assert.equal(parseLabels("a..b"), null);
  assert.equal(parseLabels("x".repeat(64)), null);
  assert.deepEqual(parseLabels("a.")?.length, 1);
});

Deno.test("a cached reply is adapted to each client's query", () => {
  const records = Array.from({ length: 30 }, (_, i): ResourceRecord => ({
    name: "big.example",
    type: TYPE.A,
    ttlSeconds: 100,
    data: { kind: "bytes", bytes: Uint8Array.of(10, 0, 0, i) },
  }));
  const edns = { udpBytes: 4096, version: 0, dnssec: false };
  const upstream = queryOf("big.example", TYPE.A, edns);
  const reply = decodeReply(encodeAnswer(upstream, answerOf(records), 1232), 4711, upstream)!;
  assert.equal(reply.ttlSeconds, 100);
  const asked = decodeQuery(encodeQuestion(queryOf("BIG.example"), 7));
  assert(asked.kind === "query");
  const old = { ageSeconds: 30.5, leastSeconds: 0, limitBytes: datagramBytes(asked.query) };
  const whole = encodeReply(reply, asked.query, old);
  const read = decodeReply(whole, 7, asked.query)!;
  assert.deepEqual(answersOf(read).map(({ ttlSeconds }) => ttlSeconds), new Array(30).fill(70));
  assert.equal(new TextDecoder().decode(whole.subarray(13, 16)), "BIG", "the question's own case");
  // A client without EDNS accepts 512 bytes, and gets no OPT record.
  const plain = encodeReply(reply, queryOf("big.example"), { ...old, limitBytes: 512 - 30 });
  assert.equal(decodeReply(plain, 4711, upstream)?.isTruncated, true);
  assert.equal(plain.length, 12 + 17, "header and question");
});

Deno.test("the rejection of an unsupported operation repeats its opcode", () => {
  for (const [opcode, name] of [[4, "NOTIFY"], [5, "UPDATE"]] as const) {
    const message = encodeQuestion(queryOf("a.example"), 7);
    message[2] |= opcode << 3;
    const read = decodeQuery(message);
    assert(read.kind === "refused", name);
    const refusal = encodeRefusal(read.id, read.rcode, read.opcode);
    assert.deepEqual([...refusal.subarray(0, 4)], [0, 7, 0x80 | opcode << 3, RCODE.NOTIMP]);
  }
});
