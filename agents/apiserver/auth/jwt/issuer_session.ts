/**
 * The session of a user who signed in at an OpenID Connect issuer. Each request is authenticated by
 * the session's ID token, so that a changed configuration applies to open sessions, too.
 */
import { decodeJwt } from "jose";
import type { Log } from "../../interfaces.ts";
import type { TokenVerdict } from "../authenticate.ts";
import type { IssuedTokens } from "./code_flow.ts";
import { issuerOf } from "./provider.ts";

export interface IssuerSessionDeps {
  readonly nowMillis: () => number;
  readonly log: Log;
  readonly verify: (idToken: string) => TokenVerdict | null | Promise<TokenVerdict | null>;
  /** Errors: rejects with the issuer's reason. */
  readonly refresh: (refreshToken: string) => Promise<IssuedTokens>;
}

const EXPIRED: TokenVerdict = { kind: "refused", reason: "the sign-in has expired" };

export class IssuerSession {
  readonly #deps: IssuerSessionDeps;
  #tokens: IssuedTokens;
  #renewal: Promise<void> | null = null;

  constructor(tokens: IssuedTokens, deps: IssuerSessionDeps) {
    this.#tokens = tokens;
    this.#deps = deps;
  }

  /** The user of a request now. */
  identify(): TokenVerdict | Promise<TokenVerdict> {
    const { exp = 0 } = decodeJwt(this.#tokens.idToken);
    if (exp * 1000 > this.#deps.nowMillis()) return this.#verify();
    if (this.#tokens.refreshToken === null) return EXPIRED;
    // Requests that arrive meanwhile share it: many issuers accept a refresh token only once.
    this.#renewal ??= this.#renew(this.#tokens.refreshToken).finally(() => this.#renewal = null);
    return this.#renewal.then(() => this.#verify());
  }

  #verify(): TokenVerdict | Promise<TokenVerdict> {
    const verdict = this.#deps.verify(this.#tokens.idToken);
    return verdict instanceof Promise ? verdict.then((one) => one ?? EXPIRED) : verdict ?? EXPIRED;
  }

  async #renew(refreshToken: string): Promise<void> {
    const old = decodeJwt(this.#tokens.idToken);
    try {
      const tokens = await this.#deps.refresh(refreshToken);
      const { sub, ...claims } = decodeJwt(tokens.idToken);
      if (issuerOf(claims) !== issuerOf(old) || sub !== old.sub) throw new Error("another user");
      this.#tokens = tokens;
    } catch (error) {
      const { message: reason } = error as Error;
      this.#deps.log("debug", "sign-in not renewed", { issuer: old.iss, reason });
    }
  }
}
