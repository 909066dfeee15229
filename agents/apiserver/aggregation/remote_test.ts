/** Tests of consecutive requests to another server over a reused connection. */
import assert from "node:assert/strict";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { Readable } from "node:stream";
import { issueCertificate, makeAuthority } from "../auth/certificates.ts";
import { fetchFromRemote } from "./remote.ts";

/** A body whose end arrives separately, as from a client's HTTP/2 stream. */
function uploadOf(text: string): Readable {
  const upload = new Readable({ read() {} });
  upload.push(new TextEncoder().encode(text));
  upload.push(null);
  return upload;
}

Deno.test("proxied requests: consecutive streamed bodies arrive completely", async () => {
  const time = { nowMillis: Date.now(), lifetimeMillis: 3_600_000 };
  const authority = await makeAuthority({ commonName: "echo", ...time });
  const names = { subject: { commonName: "echo" }, names: ["localhost"], ...time };
  const pair = await issueCertificate(authority, { ...names, usage: "server" });
  const client = await issueCertificate(authority, { ...names, usage: "client" });
  const server = createServer(
    { cert: pair.certificate, key: pair.key },
    async (request, response) => {
      let text = "";
      for await (const chunk of request) text += chunk;
      // The connection is reused only if the length is known.
      response.end(text);
    },
  );
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const remote = {
    hostname: "127.0.0.1",
    port: (server.address() as AddressInfo).port,
    serverName: "localhost",
    ca: authority.certificate,
    isUnverified: false,
  };
  try {
    for (const text of ["one", "two", "three"]) {
      const { body } = await fetchFromRemote(remote, client, {
        method: "DELETE",
        target: "/",
        headers: { "content-length": String(text.length) },
        user: { name: "somebody", groups: [] },
        body: new Uint8Array(0),
        upload: uploadOf(text),
      }, AbortSignal.timeout(10_000));
      assert(body.kind === "stream");
      assert.equal(await new Response(ReadableStream.from(body.stream)).text(), text);
    }
  } finally {
    server.closeAllConnections();
    await new Promise((resolve) => server.close(resolve));
  }
});
