/**
 * The ciphers of values at rest, in the bytes that upstream stores.
 * Source: apiserver's storage/value/encrypt/{aes,secretbox} (v1.36).
 */
import { createCipheriv, createDecipheriv, createHmac, randomFillSync } from "node:crypto";
import { joinBytes } from "../../../store/base/join_bytes.ts";

export interface Cipher {
  /** @param path the key in the store, which authenticated ciphers bind the data to */
  encrypt(value: Uint8Array, path: Uint8Array): Uint8Array;
  /** @returns null for data of another key or path */
  decrypt(data: Uint8Array, path: Uint8Array): Uint8Array | null;
}

const NONCE_BYTES = 12;
const TAG_BYTES = 16;
const BLOCK_BYTES = 16;
const SECRETBOX_NONCE_BYTES = 24;
/** Number of random bytes from which the key of a value is derived. */
const INFO_BYTES = 32;

/** AES-GCM: nonce, ciphertext, tag. Bound to its path. */
export function aesGcm(key: Uint8Array): Cipher {
  const name = `aes-${key.length * 8}-gcm` as "aes-256-gcm";
  return {
    encrypt(value, path) {
      const out = new Uint8Array(NONCE_BYTES + value.length + TAG_BYTES);
      const nonce = randomFillSync(out.subarray(0, NONCE_BYTES));
      const cipher = createCipheriv(name, key, nonce);
      cipher.setAAD(path);
      out.set(cipher.update(value), NONCE_BYTES);
      cipher.final();
      out.set(cipher.getAuthTag(), NONCE_BYTES + value.length);
      return out;
    },
    decrypt(data, path) {
      if (data.length < NONCE_BYTES + TAG_BYTES) return null;
      const tagAt = data.length - TAG_BYTES;
      try {
        const decipher = createDecipheriv(name, key, data.subarray(0, NONCE_BYTES), {
          authTagLength: TAG_BYTES,
        });
        decipher.setAAD(path);
        decipher.setAuthTag(data.subarray(tagAt));
        const value = decipher.update(data.subarray(NONCE_BYTES, tagAt));
        decipher.final();
        return new Uint8Array(value);
      } catch {
        return null;
      }
    },
  };
}

/** AES-CBC: initialization vector, padded ciphertext. Bound to no path, and not authenticated. */
export function aesCbc(key: Uint8Array): Cipher {
  const name = `aes-${key.length * 8}-cbc`;
  return {
    encrypt(value) {
      const vector = randomFillSync(new Uint8Array(BLOCK_BYTES));
      const cipher = createCipheriv(name, key, vector);
      return joinBytes([vector, cipher.update(value), cipher.final()]);
    },
    decrypt(data) {
      const length = data.length - BLOCK_BYTES;
      if (length < BLOCK_BYTES || length % BLOCK_BYTES !== 0) return null;
      try {
        const decipher = createDecipheriv(name, key, data.subarray(0, BLOCK_BYTES));
        return joinBytes([decipher.update(data.subarray(BLOCK_BYTES)), decipher.final()]);
      } catch {
        return null;
      }
    },
  };
}

/** The library's function for a key, a nonce and additional authenticated data. */
type Suite = (key: Uint8Array, nonce: Uint8Array, path?: Uint8Array) => {
  encrypt(value: Uint8Array): Uint8Array;
  decrypt(data: Uint8Array): Uint8Array;
};

function fromLibrary(suite: Suite, key: Uint8Array, nonceBytes: number, isBound: boolean): Cipher {
  const at = (nonce: Uint8Array, path: Uint8Array) =>
    isBound ? suite(key, nonce, path) : suite(key, nonce);
  return {
    encrypt(value, path) {
      const nonce = randomFillSync(new Uint8Array(nonceBytes));
      return joinBytes([nonce, at(nonce, path).encrypt(value)]);
    },
    decrypt(data, path) {
      try {
        const nonce = data.subarray(0, nonceBytes);
        return at(nonce, path).decrypt(data.subarray(nonceBytes));
      } catch {
        return null;
      }
    },
  };
}

const AES_192_BYTES = 24;

/**
 * The cipher of a configured key. Algorithms that the runtime lacks are loaded from a library when
 * needed.
 */
export async function openCipher(
  kind: "aesgcm" | "aescbc" | "secretbox",
  key: Uint8Array,
): Promise<Cipher> {
  if (kind === "secretbox") {
    const { xsalsa20poly1305 } = await import("@noble/ciphers/salsa.js");
    return fromLibrary(xsalsa20poly1305, key, SECRETBOX_NONCE_BYTES, false);
  }
  if (key.length !== AES_192_BYTES) return kind === "aesgcm" ? aesGcm(key) : aesCbc(key);
  const { cbc, gcm } = await import("@noble/ciphers/aes.js");
  return kind === "aesgcm"
    ? fromLibrary(gcm, key, NONCE_BYTES, true)
    : fromLibrary((...of) => cbc(of[0], of[1]), key, BLOCK_BYTES, false);
}

/**
 * AES-256-GCM with a separate key for each value, derived from a seed and random bytes that precede
 * the value: one seed is sufficient for any number of values.
 * Source: apiserver's aes_extended_nonce.go (v1.36); RFC 5869, section 2.3.
 */
export function derivedAesGcm(seed: Uint8Array): Cipher {
  const cipherOf = (info: Uint8Array) =>
    aesGcm(createHmac("sha256", seed).update(info).update(new Uint8Array([1])).digest());
  return {
    encrypt(value, path) {
      const info = randomFillSync(new Uint8Array(INFO_BYTES));
      return joinBytes([info, cipherOf(info).encrypt(value, path)]);
    },
    decrypt(data, path) {
      if (data.length < INFO_BYTES) return null;
      const info = data.subarray(0, INFO_BYTES);
      return cipherOf(info).decrypt(data.subarray(INFO_BYTES), path);
    },
  };
}
