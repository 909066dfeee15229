/** X.509 version 1 certificates, as `openssl x509 -req` issues them without `-extfile`. */
import { createSign } from "node:crypto";
import * as x509 from "../../agents/runtime/x509.ts";

const SEQUENCE = 0x30;
const VERSION = 0xa0;
const EXTENSIONS = 0xa3;
const BIT_STRING = 0x03;

/**
 * The same certificate without version and extensions, signed again.
 * @param pem a certificate with an ECDSA signature
 * @param authorityKey PEM of the key that signed it
 */
export function asVersion1(pem: string, authorityKey: string): string {
  const der = new Uint8Array(x509.PemConverter.decode(pem)[0]);
  const [toSign, algorithm] = partsOf(contentOf(der));
  const fields = partsOf(contentOf(toSign))
    .filter(([tag]) => tag !== VERSION && tag !== EXTENSIONS);
  const signed = element(SEQUENCE, ...fields);
  const signature = createSign("sha256").update(signed).sign(authorityKey);
  const certificate = element(
    SEQUENCE,
    signed,
    algorithm,
    element(BIT_STRING, Uint8Array.of(0), signature),
  );
  return x509.PemConverter.encode(certificate, "CERTIFICATE") + "\n";
}

/** The beginning and end of an element's content. */
function bounds(der: Uint8Array): readonly [start: number, end: number] {
  const first = der[1];
  if (first < 0x80) return [2, 2 + first];
  const count = first & 0x7f;
  const length = der.subarray(2, 2 + count).reduce((sum, byte) => sum * 256 + byte, 0);
  return [2 + count, 2 + count + length];
}

function contentOf(der: Uint8Array): Uint8Array {
  return der.subarray(...bounds(der));
}

function partsOf(content: Uint8Array): Uint8Array[] {
  const parts: Uint8Array[] = [];
  for (let at = 0; at < content.length;) {
    const end = at + bounds(content.subarray(at))[1];
    parts.push(content.subarray(at, end));
    at = end;
  }
  return parts;
}

function element(tag: number, ...parts: readonly Uint8Array[]): Uint8Array<ArrayBuffer> {
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  const head = length < 0x80
    ? [tag, length]
    : length < 0x100
    ? [tag, 0x81, length]
    : [tag, 0x82, length >> 8, length & 0xff];
  const bytes = new Uint8Array(head.length + length);
  bytes.set(head);
  let at = head.length;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}
