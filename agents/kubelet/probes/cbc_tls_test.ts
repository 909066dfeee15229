/** Tests of TLS with CBC cipher suites, with OpenSSL and with servers that send random records. */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import fc from "fast-check";
import { openCbcTls } from "./cbc_tls.ts";
import { httpGet } from "./http_get.ts";

const PODS = { container: { name: "c" }, podIP: "127.0.0.1", timeoutMillis: 10_000 };

/** @returns the server's port, and how to stop it */
async function serveTls(directory: string, key: readonly string[], cipher: string) {
  const [keyFile, certFile] = ["key", "crt"].map((end) => `${directory}/${cipher}.${end}`);
  const request = ["req", "-x509", "-nodes", "-days", "2", "-subj", "/CN=x", ...key];
  const made = await new Deno.Command("openssl", {
    args: [...request, "-keyout", keyFile, "-out", certFile],
  }).output();
  assert(made.success, new TextDecoder().decode(made.stderr));
  const files = ["-key", keyFile, "-cert", certFile, "-cipher", `${cipher}:@SECLEVEL=0`];
  const child = new Deno.Command("openssl", {
    args: ["s_server", "-accept", "127.0.0.1:0", "-tls1_2", "-www", ...files],
    stdin: "null",
    stdout: "piped",
    stderr: "null",
  }).spawn();
  const reader = child.stdout.pipeThrough(new TextDecoderStream()).getReader();
  let output = "";
  while (!/ACCEPT \S+:\d+\n/.test(output)) output += (await reader.read()).value ?? "";
  const stop = async () => {
    child.kill("SIGKILL");
    await Promise.all([reader.cancel(), child.status]);
  };
  return { port: Number(/ACCEPT \S+:(\d+)/.exec(output)?.[1]), stop };
}

Deno.test("probes reach HTTPS servers that have only CBC cipher suites", async () => {
  const directory = await Deno.makeTempDir();
  const rsa = ["-newkey", "rsa:2048"];
  const curve = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1"];
  const rows: readonly (readonly [string, readonly string[]])[] = [
    ["ECDHE-RSA-AES128-SHA", rsa],
    ["ECDHE-RSA-AES256-SHA", rsa],
    ["ECDHE-ECDSA-AES128-SHA", curve],
  ];
  for (const [cipher, key] of rows) {
    const { port, stop } = await serveTls(directory, key, cipher);
    const response = await httpGet({ port, path: "/", scheme: "HTTPS" }, {
      ...PODS,
      userAgent: "x",
    });
    assert.equal(response.status, 200, cipher);
    assert.match(response.body, new RegExp(cipher));
    await stop();
  }
  await Deno.remove(directory, { recursive: true });
});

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
