/** Keys of many types that sign certificates, also those that Deno can't create or read. */
import { Buffer } from "node:buffer";
import { createHash, generateKeyPairSync, generatePrimeSync, sign } from "node:crypto";
import { BIT_STRING, der, INTEGER, OCTET_STRING, OID, SEQUENCE } from "../../store/base/tls/der.ts";

export type Hash = "sha1" | "sha256" | "sha384" | "sha512";
export type KeyType = "ed25519" | `ec:${string}` | `rsa:${number}` | `pss:${number}`;

export interface Signer {
  /** SubjectPublicKeyInfo. */
  readonly publicKey: Uint8Array;
  /** PEM; only of keys that are not RSA. */
  readonly privateKey?: string;
  algorithm(hash: Hash): Uint8Array;
  sign(bytes: Uint8Array, hash: Hash): Uint8Array;
}

export const oid = (hex: string): Uint8Array => der(OID, Uint8Array.fromHex(hex));
const NULL = der(0x05);
const EXPONENT = 65_537n;
/** A product of many small primes is found in milliseconds, and has the same public form. */
const PRIME_BITS = 256;

/** The identifiers of the hash, of ECDSA with it, and of RSA with it. */
const IDENTIFIERS: Readonly<Record<Hash, readonly [string, string, string]>> = {
  sha1: ["2b0e03021a", "2a8648ce3d0401", "2a864886f70d010105"],
  sha256: ["608648016503040201", "2a8648ce3d040302", "2a864886f70d01010b"],
  sha384: ["608648016503040202", "2a8648ce3d040303", "2a864886f70d01010c"],
  sha512: ["608648016503040203", "2a8648ce3d040304", "2a864886f70d01010d"],
};

export function newSigner(type: KeyType): Signer {
  const [kind, detail] = type.split(":");
  if (kind === "rsa" || kind === "pss") return rsaSigner(Number(detail), kind === "pss");
  const { privateKey, publicKey } = kind === "ec"
    ? generateKeyPairSync("ec", { namedCurve: detail })
    : generateKeyPairSync("ed25519");
  return {
    publicKey: publicKey.export({ format: "der", type: "spki" }),
    privateKey: String(privateKey.export({ format: "pem", type: "pkcs8" })),
    algorithm: (hash) => der(SEQUENCE, oid(kind === "ec" ? IDENTIFIERS[hash][1] : "2b6570")),
    sign: (bytes, hash) => sign(kind === "ec" ? hash : null, bytes, privateKey),
  };
}

const knownPrimes: bigint[] = [];

/** Keys share all primes but one, which makes them differ. */
function primesFor(bits: number): readonly bigint[] {
  const count = Math.ceil(bits / PRIME_BITS) - 1;
  while (knownPrimes.length < count) knownPrimes.push(newPrime(PRIME_BITS));
  const primes = knownPrimes.slice(0, count);
  const product = primes.reduce((a, b) => a * b);
  for (let attempt = 0;; attempt++) {
    const last = newPrime(bits - product.toString(2).length + attempt % 2);
    if ((product * last).toString(2).length === bits) return [...primes, last];
  }
}

function newPrime(bits: number): bigint {
  const prime = generatePrimeSync(bits, { bigint: true });
  return prime % EXPONENT === 1n ? newPrime(bits) : prime;
}

function rsaSigner(bits: number, isPss: boolean): Signer {
  const primes = primesFor(bits);
  const modulus = primes.reduce((a, b) => a * b);
  const length = Math.ceil(bits / 8);
  const integers = [der(INTEGER, bytesOf(modulus, (bits >> 3) + 1)), der(INTEGER, [1, 0, 1])];
  const key = der(BIT_STRING, [0], der(SEQUENCE, ...integers));
  return {
    publicKey: der(SEQUENCE, der(SEQUENCE, oid("2a864886f70d010101"), NULL), key),
    algorithm: (hash) =>
      isPss ? pssAlgorithm(hash) : der(SEQUENCE, oid(IDENTIFIERS[hash][2]), NULL),
    sign(bytes, hash) {
      const digest = createHash(hash).update(bytes).digest();
      const block = isPss ? pssBlock(digest, hash, bits) : pkcs1Block(digest, hash, length);
      // The Chinese remainder theorem.
      const parts = primes.map((prime) => {
        const factor = EXPONENT - power(prime - 1n, EXPONENT - 2n, EXPONENT);
        const root = power(block, (1n + factor * (prime - 1n)) / EXPONENT, prime);
        return root * (modulus / prime) * power(modulus / prime, prime - 2n, prime);
      });
      return bytesOf(parts.reduce((a, b) => a + b) % modulus, length);
    },
  };
}

const hashAlgorithm = (hash: Hash) => der(SEQUENCE, oid(IDENTIFIERS[hash][0]), NULL);

function pssAlgorithm(hash: Hash): Uint8Array {
  const parameters = [
    der(0xa0, hashAlgorithm(hash)),
    der(0xa1, der(SEQUENCE, oid("2a864886f70d010108"), hashAlgorithm(hash))),
    der(0xa2, der(INTEGER, [createHash(hash).digest().length])),
  ];
  return der(SEQUENCE, oid("2a864886f70d01010a"), der(SEQUENCE, ...parameters));
}

function pkcs1Block(digest: Uint8Array, hash: Hash, length: number): bigint {
  const info = der(SEQUENCE, hashAlgorithm(hash), der(OCTET_STRING, digest));
  return BigInt(`0x01${"ff".repeat(length - info.length - 3)}00${info.toHex()}`);
}

function pssBlock(digest: Uint8Array, hash: Hash, bits: number): bigint {
  const hashOf = (...parts: Uint8Array[]) => createHash(hash).update(Buffer.concat(parts)).digest();
  const salt = crypto.getRandomValues(new Uint8Array(digest.length));
  const seed = hashOf(new Uint8Array(8), digest, salt);
  const digits = 2 * (Math.ceil((bits - 1) / 8) - digest.length - 1);
  let mask = "";
  for (let count = 0n; mask.length < digits; count++) {
    mask += hashOf(seed, bytesOf(count, 4)).toString("hex");
  }
  const masked = BigInt(`0x${mask.slice(0, digits)}`) ^ BigInt(`0x01${salt.toHex()}`);
  return BigInt.asUintN(bits - 1, BigInt(`0x${masked.toString(16)}${seed.toString("hex")}bc`));
}

function power(base: bigint, exponent: bigint, modulus: bigint): bigint {
  const reduced = base % modulus;
  let result = 1n;
  for (const bit of exponent.toString(2)) {
    result = result * result * (bit === "1" ? reduced : 1n) % modulus;
  }
  return result;
}

function bytesOf(value: bigint, length: number): Uint8Array {
  return Uint8Array.fromHex(value.toString(16).padStart(2 * length, "0"));
}
