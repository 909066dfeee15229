/** The parts of a PodCertificateRequest that need a key: its stub request and an issued status. */
import "reflect-metadata";
import { Pkcs10CertificateRequestGenerator, X509CertificateGenerator } from "@peculiar/x509";
import { formatTime } from "../../agents/api/time.ts";

const MINUTE = 60_000;
const P256 = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };

/** @param nowMillis the server's time; the certificate is valid for an hour from a minute before */
export async function podCertificateParts(
  nowMillis: number,
  signingAlgorithm: Algorithm & { namedCurve?: string; hash?: string } = P256,
) {
  const keys = await crypto.subtle.generateKey(signingAlgorithm, false, [
    "sign",
    "verify",
  ]) as CryptoKeyPair;
  const request = await Pkcs10CertificateRequestGenerator.create({ keys, signingAlgorithm });
  const start = nowMillis - nowMillis % 1000 - MINUTE;
  const certificate = await X509CertificateGenerator.createSelfSigned({
    keys,
    signingAlgorithm,
    name: "CN=pod.example.com",
    notBefore: new Date(start),
    notAfter: new Date(start + 60 * MINUTE),
  });
  const lastTransitionTime = formatTime(nowMillis);
  return {
    stubPKCS10Request: request.toString("base64"),
    status: {
      conditions: [
        { type: "Issued", status: "True", reason: "Test", message: "issued", lastTransitionTime },
      ],
      certificateChain: `${certificate.toString("pem")}\n`,
      notBefore: formatTime(start),
      beginRefreshAt: formatTime(start + 15 * MINUTE),
      notAfter: formatTime(start + 60 * MINUTE),
    },
  };
}
