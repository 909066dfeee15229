/**
 * Verifies the signature of a certificate, with the algorithms and keys that Go accepts.
 * Source: Go's crypto/x509; RFC 8017 sections 8 and 9 for RSA.
 */
import { Buffer } from "node:buffer";
import { constants, createHash, createPublicKey, verify } from "node:crypto";
import { type CertificateFields, identifierOf, isSame } from "./certificate_fields.ts";
import { contentOf, der, membersOf, OCTET_STRING, OID, SEQUENCE } from "./der.ts";

const [RSA, RSA_PSS] = ["2a864886f70d010101", "2a864886f70d01010a"];
const [EC, ED25519] = ["2a8648ce3d0201", "2b6570"];
const P_521 = "2b81040023";
/** With P-224, P-256 and P-384. */
const CURVES = ["2b81040021", "2a8648ce3d030107", "2b81040022", P_521];
const HASHES = {
  sha256: "608648016503040201",
  sha384: "608648016503040202",
  sha512: "608648016503040203",
} as const;
type Hash = keyof typeof HASHES;

/** The digests of signature algorithms, and of the parameters of RSA-PSS. SHA-1 is not among them. */
const DIGESTS: Readonly<Record<string, Hash | null>> = {
  "2a8648ce3d040302": "sha256",
  "2a8648ce3d040303": "sha384",
  "2a8648ce3d040304": "sha512",
  "2a864886f70d01010b": "sha256",
  "2a864886f70d01010c": "sha384",
  "2a864886f70d01010d": "sha512",
  [HASHES.sha256]: "sha256",
  [HASHES.sha384]: "sha384",
  [HASHES.sha512]: "sha512",
  [ED25519]: null,
};

/** The largest size limits the work that one peer can cause, as in Go's TLS. */
const [MIN_RSA_BITS, MAX_RSA_BITS] = [1_024, 8_192];
const MAX_EXPONENT = 2n ** 31n - 1n;
/** Deno's `createPublicKey` throws for larger keys. */
const MAX_DENO_RSA_BITS = 4_096;
const NULL = 0x05;

interface RsaKey {
  readonly modulus: bigint;
  readonly exponent: bigint;
  readonly bits: number;
}

/** @returns undefined for an algorithm that is not accepted */
export function digestOf({ algorithm }: CertificateFields): Hash | null | undefined {
  const [identifier, parameters] = membersOf(algorithm);
  if (identifierOf(identifier) !== RSA_PSS) return DIGESTS[identifierOf(identifier)];
  const [hash] = membersOf(parameters);
  return hash?.[0] === 0xa0 ? DIGESTS[identifierOf(membersOf(contentOf(hash))[0])] : undefined;
}

/** @returns why the issuer's signature on the certificate can't be verified; null if it can */
export function keyProblem(
  certificate: CertificateFields,
  issuer: CertificateFields,
): string | null {
  const key = rsaKeyOf(issuer);
  if (key === null) {
    const [kind, curve = ""] = membersOf(membersOf(issuer.publicKey)[0]).map(identifierOf);
    if (curve === P_521 && digestOf(certificate) === "sha256") {
      return "Deno can't verify its P-521 key with SHA-256; sign with SHA-512";
    }
    if (kind === ED25519 || (kind === EC && CURVES.includes(curve))) return null;
    return "its key is not RSA, Ed25519, or ECDSA with a curve of NIST";
  }
  if (key.bits < MIN_RSA_BITS || key.bits > MAX_RSA_BITS) {
    return `its RSA key has ${key.bits} bits; ${MIN_RSA_BITS} to ${MAX_RSA_BITS} are supported`;
  }
  const isValid = key.exponent >= 3n && key.exponent <= MAX_EXPONENT;
  return isValid ? null : "the exponent of its RSA key is not supported; use 65537";
}

/** @param issuer has no `keyProblem` */
export function isSignedBy(certificate: CertificateFields, issuer: CertificateFields): boolean {
  const { algorithm, signature, signed } = certificate;
  const isPss = identifierOf(membersOf(algorithm)[0]) === RSA_PSS;
  const hash = digestOf(certificate);
  const rsaKey = rsaKeyOf(issuer);
  if (rsaKey !== null && rsaKey.bits > MAX_DENO_RSA_BITS) {
    const block = openSignature(signature, rsaKey);
    if (block === null || !hash) return false;
    const digest = createHash(hash).update(signed).digest();
    return isPss
      ? isPssOf(block, { hash, digest }, rsaKey.bits)
      : isSame(block, encodePkcs1({ hash, digest }, block.length));
  }
  const padding = isPss
    ? { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: constants.RSA_PSS_SALTLEN_DIGEST }
    : {};
  try {
    const key = createPublicKey({
      key: Buffer.from(issuer.publicKey),
      format: "der",
      type: "spki",
    });
    return verify(hash, signed, { key, ...padding }, signature);
  } catch {
    // The key is of another type than the signature.
    return false;
  }
}

function rsaKeyOf({ publicKey }: CertificateFields): RsaKey | null {
  const [algorithm, bits] = membersOf(publicKey);
  if (identifierOf(membersOf(algorithm)[0]) !== RSA) return null;
  const [modulus = 0n, exponent = 0n] = membersOf(contentOf(bits).subarray(1))
    .map((integer) => numberOf(contentOf(integer)));
  return { modulus, exponent, bits: modulus.toString(2).length };
}

function numberOf(bytes: Uint8Array): bigint {
  return BigInt(`0x0${bytes.toHex()}`);
}

/** @returns the block that was signed, of the key's length; null if the signature is out of range */
function openSignature(signature: Uint8Array, key: RsaKey): Uint8Array | null {
  const value = numberOf(signature);
  if (signature.length !== Math.ceil(key.bits / 8) || value >= key.modulus) return null;
  let power = 1n;
  for (const bit of key.exponent.toString(2)) {
    power = power * power % key.modulus;
    if (bit === "1") power = power * value % key.modulus;
  }
  return Uint8Array.fromHex(power.toString(16).padStart(2 * signature.length, "0"));
}

interface Digested {
  readonly hash: Hash;
  readonly digest: Uint8Array;
}

/** The only valid block. It is compared as a whole, so that no part of it goes unchecked. */
function encodePkcs1({ digest, hash }: Digested, length: number): Uint8Array {
  const algorithm = der(SEQUENCE, der(OID, Uint8Array.fromHex(HASHES[hash])), der(NULL));
  const info = der(SEQUENCE, algorithm, der(OCTET_STRING, digest));
  const padding = Buffer.alloc(length - info.length - 3, 0xff);
  return Buffer.concat([Uint8Array.of(0, 1), padding, Uint8Array.of(0), info]);
}

/** Reads only the salt, which is as long as the digest, and compares the block that it gives. */
function isPssOf(block: Uint8Array, { digest, hash }: Digested, keyBits: number): boolean {
  const size = digest.length;
  const maskBytes = Math.ceil((keyBits - 1) / 8) - size - 1;
  const seed = block.subarray(-size - 1, -1);
  const mask = Buffer.concat(
    Array.from(
      { length: Math.ceil(maskBytes / size) },
      (_, counter) =>
        createHash(hash).update(seed).update(Uint8Array.of(0, 0, 0, counter)).digest(),
    ),
  );
  const salt = block.slice(-2 * size - 1, -size - 1)
    .map((byte, at) => byte ^ mask[maskBytes - size + at]);
  const masked = Buffer.concat([Buffer.alloc(maskBytes - size - 1), Uint8Array.of(1), salt])
    .map((byte, at) => byte ^ mask[at]);
  const salted = createHash(hash).update(Buffer.alloc(8)).update(digest).update(salt).digest();
  const expected = numberOf(Buffer.concat([masked, salted, Uint8Array.of(0xbc)]));
  return numberOf(block) === BigInt.asUintN(keyBits - 1, expected);
}
