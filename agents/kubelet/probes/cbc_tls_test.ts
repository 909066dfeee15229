/** Tests of TLS with CBC cipher suites, with servers that send random records. */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import fc from "fast-check";
import { openCbcTls } from "./cbc_tls.ts";

Deno.test("an invalid record of the server ends the handshake with an error", async () => {
  const record = fc.tuple(fc.constantFrom(20, 21, 22, 23), fc.uint8Array({ maxLength: 90 }))
    .map(([type, data]) => Uint8Array.of(type, 3, 3, 0, data.length, ...data));
  const hello = Buffer.from(`0303${"00".repeat(33)}c01300`, "hex");
  const first = fc.constantFrom(
    Uint8Array.of(22, 3, 3, 0, hello.length + 4, 2, 0, 0, hello.length, ...hello),
    new Uint8Array(),
  );
  await fc.assert(
    fc.asyncProperty(first, fc.array(record, { maxLength: 5 }), async (start, records) => {
      const pieces = [start, ...records].filter(({ length }) => length > 0);
      const stream = {
        read: () => Promise.resolve(pieces.shift() ?? null),
        write: () => Promise.resolve(),
        close: () => {},
      };
      await assert.rejects(openCbcTls(stream, null), Error);
    }),
    { numRuns: 300 },
  );
});
