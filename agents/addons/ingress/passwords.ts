/**
 * Verifies `htpasswd` passwords. Successful checks are cached by a hash that is private to this
 * process, because bcrypt takes a tenth of a second.
 * Source: Apache's apr_md5.c for the first format.
 */
import { Buffer } from "node:buffer";
import { createHash, createHmac, randomBytes, timingSafeEqual } from "node:crypto";
import { compare } from "bcryptjs";
import type { BasicAuth } from "./routes.ts";

const MAX_KNOWN = 10_000;
/** As in `htpasswd`. The MD5 format reads a password about 2,000 times. */
const MAX_PASSWORD_LENGTH = 255;

export class Passwords {
  readonly #secret = randomBytes(32);
  readonly #known = new Set<string>();

  /** @param authorization the field; undefined = none was sent */
  check({ users }: BasicAuth, authorization: string | undefined): boolean | Promise<boolean> {
    const match = /^basic ([A-Za-z0-9+/=]+)$/i.exec(authorization ?? "");
    if (match === null) return false;
    const pair = Buffer.from(match[1], "base64").toString("utf8");
    const colon = pair.indexOf(":");
    const hash = users.get(pair.slice(0, colon));
    if (colon < 0 || hash === undefined) return false;
    const password = pair.slice(colon + 1);
    if (password.length > MAX_PASSWORD_LENGTH) return false;
    const key = createHmac("sha256", this.#secret).update(`${hash}\0${password}`).digest("base64");
    if (this.#known.has(key)) return true;
    const learn = (isRight: boolean) => {
      if (this.#known.size >= MAX_KNOWN) this.#known.clear();
      if (isRight) this.#known.add(key);
      return isRight;
    };
    if (hash.startsWith("$2")) return compare(password, hash).then(learn, () => false);
    const made = hash.startsWith("{SHA}")
      ? `{SHA}${createHash("sha1").update(password).digest("base64")}`
      : apacheMd5(password, hash.split("$")[2] ?? "");
    return learn(isSame(made, hash));
  }
}

function isSame(a: string, b: string): boolean {
  const [left, right] = [Buffer.from(a), Buffer.from(b)];
  return left.length === right.length && timingSafeEqual(left, right);
}

const LETTERS = "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
const ROUNDS = 1_000;

/** @returns `$apr1$SALT$HASH` */
export function apacheMd5(password: string, salt: string): string {
  const md5 = (...parts: readonly (string | Uint8Array)[]) => {
    const hash = createHash("md5");
    for (const part of parts) hash.update(part);
    return hash.digest();
  };
  const bytes = Buffer.from(password);
  const alternate = md5(bytes, salt, bytes);
  const parts: Uint8Array[] = [bytes, Buffer.from(`$apr1$${salt}`)];
  for (let left = bytes.length; left > 0; left -= 16) {
    parts.push(alternate.subarray(0, Math.min(16, left)));
  }
  for (let bits = bytes.length; bits > 0; bits >>= 1) {
    parts.push((bits & 1) === 1 ? Buffer.alloc(1) : bytes.subarray(0, 1));
  }
  let hash = md5(...parts);
  for (let round = 0; round < ROUNDS; round++) {
    const isOdd = round % 2 === 1;
    hash = md5(
      isOdd ? bytes : hash,
      round % 3 === 0 ? "" : salt,
      round % 7 === 0 ? "" : bytes,
      isOdd ? hash : bytes,
    );
  }
  const groups = [[0, 6, 12], [1, 7, 13], [2, 8, 14], [3, 9, 15], [4, 10, 5]];
  let text = "";
  const add = (value: number, letters: number) => {
    for (let i = 0; i < letters; i++) text += LETTERS[(value >> (6 * i)) & 63];
  };
  for (const [a, b, c] of groups) add((hash[a] << 16) | (hash[b] << 8) | hash[c], 4);
  add(hash[11], 2);
  return `$apr1$${salt}$${text}`;
}
