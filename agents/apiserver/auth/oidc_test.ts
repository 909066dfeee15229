/**
 * Tests with an OpenID Connect provider in the test process: HTTPS, its own CA and its own keys.
 */
import assert from "node:assert/strict";
import { makeKey, providerTest, tokenOf } from "../../../tests/fakes/oidc_provider.ts";
import { ClaimReader } from "./jwt/claims.ts";
import type { ProviderDeps } from "./jwt/provider.ts";
import { JwtSource } from "./jwt/token_source.ts";
import { issuerOfFlags, type OidcConfig } from "./oidc.ts";

/** Not a key of the provider, unless a test makes it one. */
const OTHER_KEY = makeKey("two");

const CONFIG: OidcConfig = {
  issuerUrl: "https://id.example",
  clientId: "balsa",
  usernameClaim: "sub",
  usernamePrefix: "",
  groupsClaim: "",
  groupsPrefix: "",
  requiredClaims: {},
  signingAlgs: ["RS256"],
  caPem: null,
};

const sourceOf = (config: OidcConfig, ports: ProviderDeps) =>
  new JwtSource(issuerOfFlags(config), ports);
const userOfClaims = (config: OidcConfig, claims: Record<string, unknown>) =>
  new ClaimReader(issuerOfFlags(config)).read(claims);

providerTest("OIDC: accepts valid ID tokens, rejects others", async (provider) => {
  const said: unknown[] = [];
  const log = (...line: unknown[]) => said.push(line);
  const source = sourceOf(
    {
      ...CONFIG,
      issuerUrl: provider.url,
      groupsClaim: "groups",
      groupsPrefix: "oidc:",
      requiredClaims: { hd: "example.com" },
      caPem: provider.ca.certificate,
    },
    { nowMillis: () => Date.now(), log },
  );
  const good = { hd: "example.com", groups: ["devs", "ops"], jti: "7" };
  const token = await tokenOf(provider, good);
  const verdict = await source.verify(token);
  assert.deepEqual(verdict, {
    kind: "accepted",
    user: {
      name: `${provider.url}#ann`,
      groups: ["oidc:devs", "oidc:ops", "system:authenticated"],
      extra: { "authentication.kubernetes.io/credential-id": ["JTI=7"] },
    },
  });
  assert.equal(await source.verify(token), verdict, "it is not verified twice");
  const past = Math.floor(Date.now() / 1000) - 60;
  const refused: [string, string][] = [
    ["audience", await tokenOf(provider, { ...good, aud: "other" })],
    ["expired", await tokenOf(provider, { ...good, exp: past })],
    ["endless", await tokenOf(provider, { ...good, exp: undefined })],
    ["required claim", await tokenOf(provider, { ...good, hd: "evil.example" })],
    ["no name", await tokenOf(provider, { ...good, sub: "" })],
    ["odd groups", await tokenOf(provider, { ...good, groups: [{ a: 1 }] })],
    ["forged", await tokenOf(provider, good, { ...OTHER_KEY, id: "one" })],
    ["early", await tokenOf(provider, { ...good, nbf: past + 3600 })],
  ];
  for (const [name, bad] of refused) {
    const found = await source.verify(bad);
    assert.equal(found?.kind, "refused", name);
    said.push(found);
    assert(!JSON.stringify(said).includes(bad), "a log holds no token");
  }
  assert.match(JSON.stringify(said), /expected audience \[balsa\], got \[other\]/);
  assert.equal(source.verify(await tokenOf(provider, { ...good, iss: "https://x" })), null);
  for (const odd of ["", "a.b.c", "opaque"]) assert.equal(source.verify(odd), null);
  const discoveries = provider.asked.filter((path) => path.includes("well-known"));
  assert.equal(discoveries.length, 1);
  assert.equal(provider.asked.length, 3, "keys are fetched at first, and for the forged token");
  source.close();
});

providerTest("OIDC: fetches a new signing key with its first token", async (provider) => {
  let now = Date.now();
  const source = sourceOf(
    { ...CONFIG, issuerUrl: provider.url, caPem: provider.ca.certificate },
    { nowMillis: () => now, log: () => {} },
  );
  const old = await tokenOf(provider);
  assert.equal((await source.verify(old))?.kind, "accepted");
  provider.keys = [OTHER_KEY];
  assert.equal((await source.verify(await tokenOf(provider)))?.kind, "accepted");
  // A verified token is cached for a few seconds.
  assert.equal((await source.verify(old))?.kind, "accepted");
  now += 10_001;
  assert.equal((await source.verify(old))?.kind, "refused");
  source.close();
});

providerTest("OIDC: works behind a firewall that requires a User-Agent", async (provider) => {
  provider.serve = ({ headers }, response) =>
    headers["user-agent"] === undefined && Boolean(response.writeHead(403).end());
  const config = { ...CONFIG, issuerUrl: provider.url, caPem: provider.ca.certificate };
  const source = sourceOf(config, { nowMillis: () => Date.now(), log: () => {} });
  assert.equal((await source.verify(await tokenOf(provider)))?.kind, "accepted");
  source.close();
});

providerTest("OIDC: users keep access during an outage of the provider", async (provider) => {
  const realNow = Date.now;
  let laterMillis = 0;
  const source = sourceOf(
    { ...CONFIG, issuerUrl: provider.url, caPem: provider.ca.certificate },
    { nowMillis: () => realNow() + laterMillis, log: () => {} },
  );
  const lateToken = (key = provider.keys[0]) =>
    tokenOf(provider, { exp: Math.floor((realNow() + laterMillis) / 1000) + 600 }, key);
  assert.equal((await source.verify(await lateToken()))?.kind, "accepted");
  provider.isAway = true;
  try {
    for (const hours of [1, 3]) {
      laterMillis = hours * 3_600_000;
      assert.equal((await source.verify(await lateToken()))?.kind, "accepted", `${hours} h`);
      const unknown = await lateToken(OTHER_KEY);
      assert.equal((await source.verify(unknown))?.kind, "refused");
    }
  } finally {
    source.close();
  }
});

providerTest("OIDC: rejects tokens of untrusted and unknown issuers", async (provider) => {
  const open = (caPem: string | null) => {
    let now = Date.now();
    const source = sourceOf(
      { ...CONFIG, issuerUrl: provider.url, caPem },
      { nowMillis: () => now, log: () => {} },
    );
    return { source, later: () => now += 10_001 };
  };
  const token = await tokenOf(provider);
  const stranger = open(null);
  assert.equal((await stranger.source.verify(token))?.kind, "refused");
  stranger.source.close();
  const { source, later } = open(provider.ca.certificate);
  provider.document = { issuer: "https://elsewhere", jwks_uri: `${provider.url}/keys` };
  assert.equal((await source.verify(token))?.kind, "refused");
  const requests = provider.asked.length;
  assert.equal((await source.verify(token))?.kind, "refused");
  assert.equal(provider.asked.length, requests, "it is not asked again at once");
  later();
  provider.document = { issuer: provider.url, jwks_uri: "http://localhost/keys" };
  assert.equal((await source.verify(token))?.kind, "refused");
  later();
  provider.document = null;
  assert.equal((await source.verify(token))?.kind, "accepted");
  source.close();
});

Deno.test("OIDC: user name and groups are read from the configured claims", () => {
  const name = (config: Partial<OidcConfig>, claims: Record<string, unknown>) => {
    const user = userOfClaims({ ...CONFIG, ...config }, claims);
    return typeof user === "string" ? null : user.name;
  };
  assert.equal(name({}, { sub: "ann" }), "https://id.example#ann");
  assert.equal(name({ usernamePrefix: "-" }, { sub: "ann" }), "ann");
  assert.equal(name({ usernamePrefix: "id:" }, { sub: "ann" }), "id:ann");
  const email = { usernameClaim: "email" };
  assert.equal(name(email, { email: "a@b", email_verified: true }), "a@b");
  assert.equal(name(email, { email: "a@b" }), "a@b");
  assert.equal(name(email, { email: "a@b", email_verified: false }), null);
  assert.equal(name(email, { email: "a@b", email_verified: "true" }), null);
  assert.equal(name({}, { sub: 7 }), null);
  const groups = userOfClaims({ ...CONFIG, groupsClaim: "g" }, { sub: "a", g: "one" });
  assert(typeof groups !== "string");
  assert.deepEqual(groups.groups, ["one", "system:authenticated"]);
});

providerTest(
  "OIDC: a key that the provider has removed expires after five minutes",
  async (provider) => {
    let now = Date.now();
    const config = { ...CONFIG, issuerUrl: provider.url, caPem: provider.ca.certificate };
    const source = sourceOf(config, { nowMillis: () => now, log: () => {} });
    const token = await tokenOf(provider);
    assert.equal((await source.verify(token))?.kind, "accepted");
    provider.keys = [OTHER_KEY];
    now += 299_000;
    assert.equal((await source.verify(token))?.kind, "accepted");
    assert.equal(provider.asked.length, 2);
    now += 11_000;
    assert.equal((await source.verify(token))?.kind, "refused");
    source.close();
  },
);
