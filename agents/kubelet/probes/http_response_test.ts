/**
 * Tests of HTTP responses of unusual servers, with the results of Go's client (`kubectl get
 * --raw`).
 */
import assert from "node:assert/strict";
import fc from "fast-check";
import { readResponse } from "./http_response.ts";

const MAX_BODY_BYTES = 10;
const bytesOf = (text: string) => Uint8Array.from(text, (char) => char.charCodeAt(0));

/** @returns status and body, or the error. @param pieces as they arrive */
async function outcomeOf(pieces: readonly Uint8Array[]): Promise<string> {
  const rest = pieces.filter(({ length }) => length > 0);
  const read = () => Promise.resolve(rest.shift() ?? null);
  try {
    const { body, bodyError, head } = await readResponse(read, MAX_BODY_BYTES);
    const text = new TextDecoder().decode(body);
    return [head.status, text, bodyError?.message].filter((one) => one).join(" ");
  } catch (error) {
    return (error as Error).message;
  }
}

const OK = "HTTP/1.1 200 OK";
const ROWS: readonly (readonly [string, string])[] = [
  [`${OK}\r\ncontent-length: 2\r\n\r\nok`, "200 ok"],
  [`${OK}\n\nok`, "200 ok"],
  [`${OK}\nContent-Length: 2\n\nokay`, "200 ok"],
  ["HTTP/1.1 200\r\ncontent-length: 2\r\n\r\nok", "200 ok"],
  ["HTTP/1.1  200 OK\r\n\r\n", "200"],
  ["HTTP/1.0 200 OK\r\ntransfer-encoding: chunked\r\n\r\nok", "200 ok"],
  [`${OK}\r\nx: ${"a".repeat(600_000)}\r\n\r\nok`, "200 ok"],
  [`${OK}\r\nserver: M\xfcller\r\n\r\nok`, "200 ok"],
  [`${OK}\r\nx: a\r\n b\r\ncontent-length: 2\r\n\r\nok`, "200 ok"],
  [`${OK}\r\nx : a\r\ncontent-length: 2\r\n\r\nok`, "200 ok"],
  [`${OK}\r\ncontent-length: 2\r\ncontent-length: 2\r\n\r\nok`, "200 ok"],
  [`${OK}\r\ntransfer-encoding: Chunked\r\n\r\n1\r\no\r\n1;x=y\r\nk\r\n0\r\n\r\n`, "200 ok"],
  [`${OK}\r\ntransfer-encoding: chunked\r\n\r\n0000000000000002\r\nok\r\n0\r\n`, "200 ok"],
  [`${OK}\r\ntransfer-encoding: chunked\r\n\r\n1\r\nok\r\n`, "200 o malformed chunked encoding"],
  [`${OK}\r\ncontent-length : 1\r\n\r\nok`, "200 ok"],
  ["HTTP/1.1 103 Early\r\nlink: </a>\r\n\r\nHTTP/1.1 404 No\r\n\r\nno", "404 no"],
  ["HTTP/1.1 204 No\r\ncontent-length: 10\r\n\r\n", "204"],
  [`${OK}\r\ncontent-length: 2000\r\n\r\n${"a".repeat(2000)}`, `200 ${"a".repeat(10)}`],
  [`${OK}\r\ncontent-length: 3\r\n\r\nok`, "200 ok unexpected EOF"],
  [
    `${OK}\r\ntransfer-encoding: chunked\r\n\r\nzz\r\n`,
    "200 invalid byte in chunk length",
  ],
  [
    `${OK}\r\ncontent-length: 2\r\ncontent-length: 3\r\n\r\nok`,
    "http: message cannot contain multiple Content-Length headers; got 2,3",
  ],
  [`${OK}\r\ncontent-length: x\r\n\r\nok`, 'bad Content-Length "x"'],
  [`${OK}\r\ntransfer-encoding: gzip\r\n\r\nok`, 'unsupported transfer encoding: "gzip"'],
  [`${OK}\r\nA(b): c\r\n\r\n`, "malformed header line: A(b): c"],
  [`${OK}\r\nabc\r\n\r\n`, "malformed header line: abc"],
  [`${OK}\r\n x: a\r\n\r\n`, "malformed header line:  x: a"],
  [`${OK}\r\nx: a\r\n`, "unexpected EOF"],
  ["hello\r\n\r\n", 'malformed HTTP response "hello"'],
  ["HTTP/1.1 20 OK\r\n\r\n", 'malformed HTTP status code "20"'],
  ["http/1.1 200 OK\r\n\r\n", 'malformed HTTP version "http/1.1"'],
  ["", "unexpected EOF"],
];

Deno.test("responses are parsed as Go's HTTP client does", async () => {
  for (const [text, outcome] of ROWS) {
    assert.equal(await outcomeOf([bytesOf(text)]), outcome, JSON.stringify(text.slice(0, 90)));
  }
});

Deno.test("a response is parsed equally, however it is split", async () => {
  const rows = ROWS.filter(([text]) => text.length < 5_000);
  const cuts = fc.array(fc.nat({ max: 90 }), { maxLength: 6 });
  await fc.assert(
    fc.asyncProperty(fc.constantFrom(...rows), cuts, async ([text, outcome], places) => {
      const bytes = bytesOf(text);
      const ends = [...places.sort((a, b) => a - b), bytes.length];
      const pieces = ends.map((end, i) => bytes.slice(ends[i - 1] ?? 0, end));
      assert.equal(await outcomeOf(pieces), outcome);
    }),
    { numRuns: 500 },
  );
});

Deno.test("headers of more than 10 MiB are rejected", async () => {
  const line = bytesOf(`x: ${"a".repeat(1_000_000)}\n`);
  const pieces = [bytesOf(`${OK}\n`), ...Array.from({ length: 12 }, () => line)];
  assert.match(await outcomeOf(pieces), /headers exceeded 10485760 bytes/);
});
