/**
 * The signing keys of an OpenID Connect issuer. A token that no known key has signed causes a
 * fetch, so that a new key works immediately. Any client can send such tokens, so these fetches
 * have a rate limit. Known keys remain valid while the issuer is unavailable.
 * Source: OpenID Connect Core 1.0, section 10.1.1.
 */
import {
  createLocalJWKSet,
  decodeJwt,
  errors,
  type JWK,
  type JWTPayload,
  jwtVerify,
  type JWTVerifyGetKey,
  type JWTVerifyOptions,
} from "jose";

export interface KeySetDeps {
  readonly nowMillis: () => number;
  /** Returns the issuer's JWK set. Errors: rejects with the reason. */
  readonly read: () => Promise<unknown>;
  readonly onFailure: (reason: string) => void;
}

/** Tokens cause at most this many fetches in a row, and then one per interval. */
export const FETCH_BURST = 5;
export const FETCH_INTERVAL_MILLIS = 2_000;
/** Age at which keys are fetched again, so that a key that the issuer has removed expires. */
const KEYS_MILLIS = 300_000;

export class KeySet {
  readonly #deps: KeySetDeps;
  /** One set per key, because jose rejects a token that matches several keys of a set. */
  #keys: readonly JWTVerifyGetKey[] = [];
  #running: Promise<void> | null = null;
  /** Why the last fetch failed; null if it did not. */
  #failure: string | null = null;
  #fetchedMillis: number;
  /** Number of fetches that the rate limit allowed at `#fetchedMillis`. */
  #allowance = FETCH_BURST;

  constructor(deps: KeySetDeps) {
    this.#deps = deps;
    this.#fetchedMillis = deps.nowMillis();
  }

  /** Errors: rejects with the token's problem. */
  async verify(token: string, options: JWTVerifyOptions): Promise<JWTPayload> {
    const nowMillis = this.#deps.nowMillis();
    const isOld = nowMillis - this.#fetchedMillis >= KEYS_MILLIS;
    if (isOld) await this.#refresh();
    // A fetch that began before the token arrived can lack its key.
    const earlier = this.#running;
    const tried = this.#keys;
    let claims = await verifyWith(tried, token, options);
    if (claims !== null) return claims;
    // Clients repeat expired tokens of former keys, which must not use up the allowance.
    if ((decodeJwt(token).exp ?? Infinity) * 1000 < nowMillis) throw new Error("it has expired");
    await earlier;
    if (this.#keys !== tried) claims = await verifyWith(this.#keys, token, options);
    const hasJustFailed = (isOld || earlier !== null) && this.#failure !== null;
    if (claims === null && !hasJustFailed) {
      const before = this.#keys;
      await this.#refresh();
      if (this.#keys !== before) claims = await verifyWith(this.#keys, token, options);
    }
    if (claims !== null) return claims;
    const cause = this.#failure === null ? "" : `; the keys can't be fetched: ${this.#failure}`;
    throw new Error(`no key of the issuer has signed it${cause}`);
  }

  /** Joins the running fetch, or starts one. @returns null if the rate limit is reached */
  #refresh(): Promise<void> | null {
    if (this.#running !== null) return this.#running;
    const nowMillis = this.#deps.nowMillis();
    // The clock can be set back.
    const earned = Math.abs(nowMillis - this.#fetchedMillis) / FETCH_INTERVAL_MILLIS;
    const allowance = Math.min(FETCH_BURST, this.#allowance + earned);
    if (allowance < 1) return null;
    this.#allowance = allowance - 1;
    this.#fetchedMillis = nowMillis;
    return this.#running = this.#load().finally(() => this.#running = null);
  }

  async #load(): Promise<void> {
    try {
      const { keys } = Object(await this.#deps.read()) as { keys?: JWK[] };
      if (!Array.isArray(keys)) throw new Error("the response is not a JWK set");
      // As upstream, only the ID and the signature select a key; jose would also check its purpose.
      const anyPurpose = { alg: undefined, use: undefined, key_ops: undefined };
      this.#keys = keys.map((key) => createLocalJWKSet({ keys: [{ ...key, ...anyPurpose }] }));
      this.#failure = null;
    } catch (error) {
      this.#deps.onFailure(this.#failure = (error as Error).message);
    }
  }
}

/**
 * @returns null if none of the keys has signed the token
 * Errors: rejects for a problem that no other key would solve.
 */
async function verifyWith(
  keys: readonly JWTVerifyGetKey[],
  token: string,
  options: JWTVerifyOptions,
): Promise<JWTPayload | null> {
  for (const key of keys) {
    try {
      return (await jwtVerify(token, key, options)).payload;
    } catch (error) {
      const isMalformed = error instanceof errors.JOSEAlgNotAllowed ||
        error instanceof errors.JWSInvalid || error instanceof errors.JWTInvalid;
      // An error has the claims only if the signature is valid.
      if (isMalformed || "payload" in Object(error)) throw error;
    }
  }
  return null;
}
