/** Tests of TLS Secrets that users provide. */
import assert from "node:assert/strict";
import "reflect-metadata";
import * as x509 from "@peculiar/x509";
import type { Secret } from "../../api/types.ts";
import { Certificates } from "./certificates.ts";

Deno.test("a Secret with a short RSA key is reported with the length", async () => {
  const signingAlgorithm = { name: "RSASSA-PKCS1-v1_5", hash: "SHA-256" };
  const publicExponent = Uint8Array.of(1, 0, 1);
  const keys = await crypto.subtle.generateKey(
    { ...signingAlgorithm, modulusLength: 1024, publicExponent },
    true,
    ["sign", "verify"],
  );
  x509.cryptoProvider.set(crypto);
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    name: "CN=a.example",
    signingAlgorithm,
    keys,
  });
  const key = await crypto.subtle.exportKey("pkcs8", keys.privateKey);
  const data = {
    "tls.crt": btoa(certificate.toString("pem")),
    "tls.key": btoa(x509.PemConverter.encode(key, "PRIVATE KEY")),
  };
  const refs = [{ host: "a.example", namespace: "shop", secret: "web-tls" }];
  const problems = new Certificates().use(refs, () => ({ data }) as unknown as Secret);
  assert.deepEqual(
    [...problems],
    [["shop/web-tls", "has an RSA key of 1024 bits; use 2048 bits or more"]],
  );
});
