/** Tests of the verification of clients with unusual CAs. */
import assert from "node:assert/strict";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { createServer } from "node:tls";
import { chainOf, SERVER_NAME } from "../../../tests/tls_clients/chains.ts";
import { connectTls } from "./client.ts";
import { clientCertificateOf, verifyClients } from "./client_certificate.ts";

Deno.test("a client and a server accept each other if their CAs have signed each other", async () => {
  const { ca, pair: { certificate: cert, key } } = chainOf({ trusted: ["cross", "back"] }, 0);
  const server = createServer({ ca, cert, key, requestCert: true, rejectUnauthorized: false });
  verifyClients(server, {
    ca,
    isRequired: true,
    onClient: (socket) => socket.end(clientCertificateOf(socket)!.kind),
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const socket = connectTls(
    { host: "127.0.0.1", port },
    { ca, cert, key, serverName: SERVER_NAME },
  );
  assert.equal((await Array.fromAsync(socket)).join(""), "verified");
  await once(server.close(), "close");
});
