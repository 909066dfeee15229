/**
 * Sign-in of the web UI's users at an OpenID Connect issuer: authorization code flow with PKCE. The
 * browser creates state, nonce and verifier; the server exchanges the code, so that it alone has the
 * client secret and the issuer's tokens.
 * Source: OpenID Connect Core 1.0, sections 3.1 and 12; RFC 7636; RFC 6749.
 */
import { basic } from "../../../client/transport/credentials.ts";
import { encodeUtf8 } from "../../../api/text/utf8.ts";
import { type DiscoveryDocument, httpsUrl, type Provider } from "./provider.ts";

/** The web UI as a client of the issuers. */
export interface SignInClient {
  /** Of the first issuer; null = a public client. */
  readonly secret: string | null;
  /** Empty = those of `USUAL_SCOPES` that the issuer supports. */
  readonly scopes: readonly string[];
}

/** An issuer on the sign-in page. */
export type SignInOffer =
  | {
    readonly issuer: string;
    /** Where the browser signs in, after it has added its own parameters. */
    readonly url: string;
  }
  | { readonly issuer: string; readonly problem: string };

/** The browser's state when the issuer redirects it back. */
export interface CodeProof {
  readonly code: string;
  /** PKCE's secret, whose hash the issuer received with the sign-in. */
  readonly verifier: string;
  readonly redirectUrl: string;
}

export interface IssuedTokens {
  readonly idToken: string;
  readonly refreshToken: string | null;
}

const USUAL_SCOPES = ["openid", "profile", "email", "groups", "offline_access"];
/** For issuers that don't list theirs. */
const STANDARD_SCOPES = ["openid", "profile", "email"];

export class CodeFlow {
  readonly #provider: Provider;
  readonly #clientId: string;
  readonly #client: SignInClient;

  constructor(provider: Provider, clientId: string, client: SignInClient) {
    this.#provider = provider;
    this.#clientId = clientId;
    this.#client = client;
  }

  /** @returns null for an issuer without a sign-in page, such as that of another cluster */
  async offer(issuer: string): Promise<SignInOffer | null> {
    try {
      const document = await this.#provider.document();
      const url = URL.parse(document.authorization_endpoint ?? "");
      if (url?.protocol !== "https:") return null;
      url.searchParams.set("response_type", "code");
      url.searchParams.set("client_id", this.#clientId);
      url.searchParams.set("scope", this.#scopes(document).join(" "));
      return { issuer, url: url.href };
    } catch (error) {
      return { issuer, problem: (error as Error).message };
    }
  }

  /** Errors: rejects with the issuer's reason. */
  redeem({ code, redirectUrl, verifier }: CodeProof): Promise<IssuedTokens> {
    return this.#request({
      grant_type: "authorization_code",
      code,
      redirect_uri: redirectUrl,
      code_verifier: verifier,
    });
  }

  /** Errors: rejects with the issuer's reason. */
  async refresh(refreshToken: string): Promise<IssuedTokens> {
    const next = await this.#request({ grant_type: "refresh_token", refresh_token: refreshToken });
    return { ...next, refreshToken: next.refreshToken ?? refreshToken };
  }

  #scopes({ scopes_supported: supported }: DiscoveryDocument): readonly string[] {
    const { scopes } = this.#client;
    if (scopes.length > 0) return [...new Set(["openid", ...scopes])];
    if (supported === undefined) return STANDARD_SCOPES;
    return USUAL_SCOPES.filter((one) => one === "openid" || supported.includes(one));
  }

  async #request(parameters: Readonly<Record<string, string>>): Promise<IssuedTokens> {
    const document = await this.#provider.document();
    const form = new URLSearchParams(parameters);
    const headers: Record<string, string> = {
      accept: "application/json",
      "content-type": "application/x-www-form-urlencoded",
    };
    const { secret } = this.#client;
    const methods = document.token_endpoint_auth_methods_supported ?? ["client_secret_basic"];
    if (secret !== null && methods.includes("client_secret_basic")) {
      headers.authorization = basic(formEncoded(this.#clientId), formEncoded(secret));
    } else {
      form.set("client_id", this.#clientId);
      if (secret !== null) form.set("client_secret", secret);
    }
    const response = await this.#provider.fetch(httpsUrl(document.token_endpoint ?? "").href, {
      method: "POST",
      headers,
      body: encodeUtf8(form.toString()),
      redirect: "manual",
    });
    return readTokens(response.status, await response.text());
  }
}

/** Errors: throws with the issuer's error and its description. */
function readTokens(status: number, text: string): IssuedTokens {
  let response: Readonly<Record<string, unknown>> = {};
  try {
    response = JSON.parse(text) ?? {};
  } catch {
    // Reported below, with the status.
  }
  const { error, error_description: description, id_token: idToken, refresh_token } = response;
  if (status !== 200 || error !== undefined) {
    const reason = [error ?? `HTTP ${status}`, description].filter((one) => one !== undefined);
    throw new Error(reason.join(": "));
  }
  if (typeof idToken !== "string") throw new Error("the issuer returned no ID token");
  return { idToken, refreshToken: typeof refresh_token === "string" ? refresh_token : null };
}

/** Source: RFC 6749, section 2.3.1. */
function formEncoded(text: string): string {
  return new URLSearchParams({ "": text }).toString().slice(1);
}
