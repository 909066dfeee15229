/** Tests of the parser of ClientHellos, with those of a real TLS client. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { duplexPair } from "node:stream";
import { connect } from "node:tls";
import fc from "fast-check";
import { MAX_HELLO_BYTES, readClientHello } from "./client_hello.ts";

async function helloFor(servername: string): Promise<Uint8Array> {
  const [socket, server] = duplexPair();
  const client = connect({ socket, servername, host: "127.0.0.1" }).on("error", () => {});
  const [bytes] = await once(server, "data");
  client.destroy();
  return new Uint8Array(bytes);
}

const HELLO = await helloFor("Shop.example");
const FOUND = { kind: "name", name: "shop.example" };

Deno.test("the server name is found after the last byte, however the records are cut", async () => {
  assert.deepEqual(readClientHello(await helloFor("")), { kind: "name", name: "" });
  const isFound = fc.property(fc.integer({ min: 1, max: 2000 }), fc.nat(), (size, cut) => {
    const records: number[] = [];
    for (let at = 5; at < HELLO.length; at += size) {
      const part = HELLO.subarray(at, at + size);
      records.push(22, 3, 1, part.length >> 8, part.length & 255, ...part);
    }
    const bytes = Uint8Array.from(records);
    assert.deepEqual(readClientHello(bytes), FOUND);
    assert.equal(readClientHello(bytes.subarray(0, cut % bytes.length)).kind, "incomplete");
  });
  fc.assert(isFound);
});

Deno.test("other protocols, damaged and oversized ClientHellos are rejected or read safely", () => {
  assert.equal(readClientHello(new TextEncoder().encode("GET / HTTP/1.1")).kind, "invalid");
  const record = [22, 3, 1, 0x40, 0, ...new Array(0x4000).fill(1)];
  const large = Uint8Array.from([...record, ...record.slice(0, 5)]);
  assert.ok(large.length < MAX_HELLO_BYTES);
  assert.equal(readClientHello(large).kind, "invalid");
  const damage = fc.array(fc.tuple(fc.nat(300), fc.nat(255)), { maxLength: 4 });
  const isSafe = fc.property(damage, (changes) => {
    const bytes = HELLO.slice();
    for (const [at, value] of changes) bytes[at] = value;
    const hello = readClientHello(bytes);
    return hello.kind !== "name" || hello.name.length < bytes.length;
  });
  fc.assert(isSafe, { numRuns: 2000 });
});
