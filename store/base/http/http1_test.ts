/** Tests of HTTP/1.1 requests that arrive in arbitrary pieces, and of malformed ones. */
import { deepEqual, equal, match } from "node:assert/strict";
import fc from "fast-check";
import { memorySocketPair } from "../../../tests/fakes/memory_socket.ts";
import { Http1Connection } from "./http1.ts";

const encoder = new TextEncoder();

/** Echoes method, path and body; `/parts` streams its response. */
class Bench {
  readonly connection: Http1Connection;
  readonly refusals: string[] = [];
  text = "";
  isClosed = false;
  lost = 0;

  constructor() {
    const [near, far] = memorySocketPair();
    near.start((bytes) => {
      this.text += new TextDecoder().decode(bytes);
    }, () => this.isClosed = true);
    this.connection = new Http1Connection(far, (exchange) => {
      let body = "";
      exchange.onData = (bytes) => body += new TextDecoder().decode(bytes);
      exchange.onLost = () => this.lost++;
      exchange.onEnd = () => {
        const text = `${exchange.method} ${exchange.path}${exchange.query.get("q") ?? ""} ${body}`;
        if (exchange.path === "/never") return;
        if (exchange.path !== "/parts") return exchange.answer(200, "text/plain", text);
        exchange.begin(200, "text/plain");
        for (const part of text.split(" ")) exchange.write(encoder.encode(part));
        exchange.end();
      };
    }, (detail) => void this.refusals.push(detail));
  }

  async send(...parts: readonly string[]): Promise<string> {
    for (const part of parts) void this.connection.take(encoder.encode(part));
    await new Promise((resolve) => setTimeout(resolve, 0));
    return this.text;
  }
}

const REQUESTS = [
  "GET /a?q=b HTTP/1.1\r\nHost: x\r\n\r\n",
  "POST /b HTTP/1.1\r\ncontent-length: 5\r\n\r\nhello",
  "POST /parts HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\nA;x=1\r\n0123456789\r\n0\r\nt: 1\r\n\r\n",
  "HEAD /c HTTP/1.1\r\n\r\n",
].join("");

Deno.test("requests in arbitrary pieces are served in order", async () => {
  const whole = await new Bench().send(REQUESTS);
  const bodies = whole.split("\r\n\r\n").map((part) => part.split("HTTP/1.1")[0]);
  deepEqual(bodies.slice(0, 4), [
    "",
    "GET /ab ",
    "POST /b hello",
    "4\r\nPOST\r\n6\r\n/parts\r\nd\r\nabc0123456789\r\n0",
  ]);
  await fc.assert(
    fc.asyncProperty(fc.array(fc.nat(REQUESTS.length), { maxLength: 6 }), async (cuts) => {
      const at = [0, ...cuts.sort((a, b) => a - b), REQUESTS.length];
      const parts = at.slice(1).map((end, i) => REQUESTS.slice(at[i], end));
      equal(await new Bench().send(...parts), whole);
    }),
    { numRuns: 100 },
  );
});

Deno.test("a request with Expect: 100-continue gets the interim response", async () => {
  const bench = new Bench();
  const head = "POST /b HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 2\r\n\r\n";
  equal(await bench.send(head), "HTTP/1.1 100 Continue\r\n\r\n");
  match(await bench.send("ok"), /POST \/b ok$/);
});

Deno.test("HTTP/1.0 and Connection: close end the connection after the response", async () => {
  for (
    const head of ["GET /parts HTTP/1.0\r\n\r\n", "GET /a HTTP/1.1\r\nConnection: close\r\n\r\n"]
  ) {
    const bench = new Bench();
    match(await bench.send(head), /connection: close\r\n\r\nGET ?\/(parts|a )/);
    equal(bench.isClosed, true);
  }
});

Deno.test("detects a client that disconnects during the response", async () => {
  const bench = new Bench();
  await bench.send("POST /never HTTP/1.1\r\nContent-Length: 1\r\n\r\n1");
  bench.connection.ended();
  equal(bench.lost, 1);
});

const refused: [string, string, number][] = [
  ["no HTTP", "NONSENSE\r\n\r\n", 400],
  ["two lengths", "POST / HTTP/1.1\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\nab", 400],
  [
    "a length and chunks",
    "POST / HTTP/1.1\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n",
    400,
  ],
  ["a control character in a field", "GET / HTTP/1.1\r\na: b\0c\r\n\r\n", 400],
  ["an unknown encoding", "POST / HTTP/1.1\r\nTransfer-Encoding: gzip\r\n\r\n", 400],
  ["a request to a proxy", "GET http://a/ HTTP/1.1\r\n\r\n", 400],
  ["a space before the colon", "GET / HTTP/1.1\r\nHost : a\r\n\r\n", 400],
  ["chunks of no number", "POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n", 400],
  ["an endless head", `GET / HTTP/1.1\r\na: ${"x".repeat(20_000)}`, 431],
];

for (const [name, request, status] of refused) {
  Deno.test(`refused and closed: ${name}`, async () => {
    const bench = new Bench();
    match(await bench.send(request), new RegExp(`^HTTP/1.1 ${status} `));
    deepEqual([bench.isClosed, bench.refusals.length], [true, 1]);
  });
}

Deno.test("arbitrary bytes yield a response, an error or a wait for more input", async () => {
  await fc.assert(
    fc.asyncProperty(fc.uint8Array({ maxLength: 300 }), async (bytes) => {
      const bench = new Bench();
      void bench.connection.take(encoder.encode("POST / HTTP/1.1\r\n"));
      void bench.connection.take(bytes);
      await new Promise((resolve) => setTimeout(resolve, 0));
    }),
    { numRuns: 200 },
  );
});

Deno.test("a client that has finished sending still gets its response", async () => {
  const bench = new Bench();
  void bench.connection.take(encoder.encode("GET /a HTTP/1.1\r\n\r\n"));
  bench.connection.ended();
  match(await bench.send(), /GET \/a $/);
  equal(bench.isClosed, true);
});

Deno.test("a stopping server completes the current request, and no later one", async () => {
  const bench = new Bench();
  await bench.send("POST /a HTTP/1.1\r\ncontent-length: 2\r\n\r\nx");
  const finished = bench.connection.finish();
  match(await bench.send("yGET /b HTTP/1.1\r\n\r\n"), /POST \/a xy$/);
  await finished;
  equal(bench.isClosed, true);
});

Deno.test("pipelined requests wait while the client does not read the responses", async () => {
  const [, socket] = memorySocketPair();
  const reading = Promise.withResolvers<void>();
  socket.write = () => reading.promise;
  let answered = 0;
  const connection = new Http1Connection(socket, (exchange) => {
    answered++;
    exchange.answer(200, "text/plain", "x".repeat(100_000));
  });
  const turn = () => new Promise((resolve) => setTimeout(resolve, 0));
  void connection.take(encoder.encode("GET / HTTP/1.1\r\n\r\n".repeat(50)));
  await turn();
  equal(answered, 1);
  reading.resolve();
  await turn();
  equal(answered, 50);
});
