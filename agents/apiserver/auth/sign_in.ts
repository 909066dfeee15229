/**
 * Sessions of the web UI's users, who sign in with a link or at an issuer. A link contains a code that
 * is valid once. Codes and the sessions of issuers are kept in memory, so they end with the server.
 * The token of a link's session is signed instead, and outlasts a restart.
 */
import { Buffer } from "node:buffer";
import { createHmac, timingSafeEqual } from "node:crypto";
import type { UserInfo } from "../../api/meta.ts";
import type { TokenSource, TokenVerdict } from "./authenticate.ts";
import type { CodeProof, SignInOffer } from "./jwt/code_flow.ts";

const CODE_MILLIS = 15 * 60_000;
const SESSION_MILLIS = 12 * 3_600_000;
/** Older sessions end when there are more. */
const MOST_SESSIONS = 1_000;
const PREFIX = "balsa-session-";
const SECRET_BYTES = 32;

/** The user of a session's request. */
export type Identify = () => TokenVerdict | Promise<TokenVerdict>;

/** OpenID Connect issuers at which users can sign in. */
export interface SignInIssuers {
  offers(): Promise<readonly SignInOffer[]>;
  /** Errors: rejects with the reason. */
  signIn(issuer: string, nonce: string, proof: CodeProof): Promise<Identify>;
}

interface Entry<T> {
  readonly value: T;
  readonly endMillis: number;
}

const EXPIRED: TokenVerdict = { kind: "refused", reason: "the session has expired" };

export class SignIn implements TokenSource {
  readonly #codes = new Map<string, Entry<UserInfo>>();
  readonly #sessions = new Map<string, Entry<Identify>>();
  readonly #nowMillis: () => number;
  readonly #key: () => string;

  /**
   * @param key a secret whose owner can already act as any user; sessions end when it changes.
   *   Absent = one that ends with the process.
   */
  constructor(nowMillis: () => number, key?: () => string) {
    const own = newSecret();
    this.#nowMillis = nowMillis;
    this.#key = () => key?.() || own;
  }

  /** @returns a code that signs this user in once, within 15 minutes */
  createCode(user: UserInfo): string {
    return this.#add(this.#codes, user, CODE_MILLIS);
  }

  /** @returns the token of a new session; null for a code that was used, has expired or is wrong */
  redeem(code: string): string | null {
    const value = this.#find(this.#codes, code);
    if (value === null) return null;
    this.#codes.delete(code);
    const entry: Entry<UserInfo> = { value, endMillis: this.#nowMillis() + SESSION_MILLIS };
    const content = Buffer.from(JSON.stringify(entry)).toString("base64url");
    return `${PREFIX}${content}~${this.#signatureOf(content)}`;
  }

  /** @returns the token of a new session */
  begin(identify: Identify): string {
    return PREFIX + this.#add(this.#sessions, identify, SESSION_MILLIS);
  }

  verify(token: string): TokenVerdict | null | Promise<TokenVerdict> {
    if (!token.startsWith(PREFIX)) return null;
    const [content, ...rest] = token.slice(PREFIX.length).split("~");
    if (rest.length === 0) return this.#find(this.#sessions, content)?.() ?? EXPIRED;
    const [given, right] = [rest.join("~"), this.#signatureOf(content)].map((text) =>
      Buffer.from(text)
    );
    if (given.length !== right.length || !timingSafeEqual(given, right)) return EXPIRED;
    const entry: Entry<UserInfo> = JSON.parse(Buffer.from(content, "base64url").toString());
    return entry.endMillis > this.#nowMillis() ? { kind: "accepted", user: entry.value } : EXPIRED;
  }

  #signatureOf(content: string): string {
    return createHmac("sha256", this.#key()).update(PREFIX + content).digest("base64url");
  }

  #add<T>(entries: Map<string, Entry<T>>, value: T, lifeMillis: number): string {
    const secret = newSecret();
    const [oldest] = entries.keys();
    if (entries.size >= MOST_SESSIONS) entries.delete(oldest);
    entries.set(secret, { value, endMillis: this.#nowMillis() + lifeMillis });
    return secret;
  }

  #find<T>(entries: Map<string, Entry<T>>, secret: string): T | null {
    const found = entries.get(secret);
    if (found !== undefined && found.endMillis > this.#nowMillis()) return found.value;
    entries.delete(secret);
    return null;
  }
}

function newSecret(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(SECRET_BYTES));
  return bytes.toBase64({ alphabet: "base64url", omitPadding: true });
}
