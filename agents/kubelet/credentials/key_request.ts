/**
 * A new private key of a pod, with the PKCS #10 request that proves its possession. The request has
 * no subject and no extensions: signers take the identity from the PodCertificateRequest.
 * Source: RFC 2986; PodCertificateProjection of k8s.io/api 0.37.
 */
import { generateKeyPair, type KeyObject, sign } from "node:crypto";
import { promisify } from "node:util";
import { BIT_STRING, der, INTEGER, SEQUENCE } from "../../../store/base/tls/der.ts";

interface KeyType {
  readonly generate: () => Promise<{ privateKey: KeyObject; publicKey: KeyObject }>;
  readonly digest: string | null;
  /** Contents of the signature's AlgorithmIdentifier: DER in hexadecimal. */
  readonly algorithm: string;
}

const generate = promisify(generateKeyPair);

const rsa = (modulusLength: number): KeyType => ({
  generate: () => generate("rsa", { modulusLength }),
  digest: "sha256",
  algorithm: "06092a864886f70d01010b0500",
});

/** @param lastArc of the identifier of ECDSA with this digest, 1.2.840.10045.4.3.x */
const ecdsa = (namedCurve: string, digest: string, lastArc: number): KeyType => ({
  generate: () => generate("ec", { namedCurve }),
  digest,
  algorithm: `06082a8648ce3d04030${lastArc}`,
});

const KEY_TYPES: ReadonlyMap<string, KeyType> = new Map([
  ["RSA3072", rsa(3072)],
  ["RSA4096", rsa(4096)],
  ["ECDSAP256", ecdsa("P-256", "sha256", 2)],
  ["ECDSAP384", ecdsa("P-384", "sha384", 3)],
  ["ECDSAP521", ecdsa("P-521", "sha512", 4)],
  ["ED25519", { generate: () => generate("ed25519"), digest: null, algorithm: "06032b6570" }],
]);

const ATTRIBUTES = 0xa0;

export interface KeyRequest {
  /** PKCS #8 as PEM. */
  readonly key: string;
  /** DER. */
  readonly request: Uint8Array;
}

/** Errors: rejects for an unknown type of key. */
export async function makeKeyRequest(keyType: string): Promise<KeyRequest> {
  const type = KEY_TYPES.get(keyType);
  if (type === undefined) {
    throw new Error(`unknown keyType "${keyType}": use ${[...KEY_TYPES.keys()].join(", ")}`);
  }
  const { privateKey, publicKey } = await type.generate();
  const spki = publicKey.export({ type: "spki", format: "der" });
  const info = der(SEQUENCE, der(INTEGER, [0]), der(SEQUENCE), spki, der(ATTRIBUTES));
  const signature = der(BIT_STRING, [0], sign(type.digest, info, privateKey));
  return {
    key: String(privateKey.export({ type: "pkcs8", format: "pem" })),
    request: der(SEQUENCE, info, der(SEQUENCE, Uint8Array.fromHex(type.algorithm)), signature),
  };
}
