/**
 * Tests of the authentication configuration: errors, claim mappings, several issuers, and reloads
 * while the server runs.
 */
import assert from "node:assert/strict";
import { startRealApi } from "../../../../tests/fakes/api_server.ts";
import {
  type OidcProvider,
  providerTest,
  tokenOf,
  withProvider,
} from "../../../../tests/fakes/oidc_provider.ts";
import { ClaimReader, type Claims } from "./claims.ts";
import { type AuthenticationConfig, parseAuthentication } from "./config_file.ts";
import type { JwtIssuer } from "./issuer.ts";
import { JwtSource } from "./token_source.ts";
import { until } from "../../../../tests/until.ts";

const OWN = "https://kubernetes.default.svc";
const ISSUER = { url: "https://id.example", audiences: ["balsa"] };
const BY_SUB = { username: { claim: "sub", prefix: "" } };
const JWT = { issuer: ISSUER, claimMappings: BY_SUB };

function read(members: Record<string, unknown>) {
  const head = { apiVersion: "apiserver.config.k8s.io/v1", kind: "AuthenticationConfiguration" };
  return parseAuthentication(JSON.stringify({ ...head, ...members }), [OWN]);
}

function configOf(members: Record<string, unknown>): AuthenticationConfig {
  const parsed = read(members);
  assert(parsed.kind === "config", JSON.stringify(parsed));
  return parsed.config;
}

const issuerOf = (jwt: Record<string, unknown>): JwtIssuer =>
  configOf({ jwt: [{ ...JWT, ...jwt }] }).issuers[0];

const at = (issuer: Record<string, unknown>) => ({
  jwt: [{ ...JWT, issuer: { ...ISSUER, ...issuer } }],
});
const mapped = (claimMappings: Record<string, unknown>) => ({
  jwt: [{ ...JWT, claimMappings: { ...BY_SUB, ...claimMappings } }],
});
const ruled = (...claimValidationRules: unknown[]) => ({ jwt: [{ ...JWT, claimValidationRules }] });
const PEM = "-----BEGIN CERTIFICATE-----\nx\n-----END CERTIFICATE-----";

const REFUSED: readonly (readonly [members: Record<string, unknown>, problem: RegExp])[] = [
  [{ apiVersion: "apiserver.config.k8s.io/v2" }, /apiVersion/],
  [{ jwts: [] }, /jwts/],
  [at({ url: "" }), /jwt\[0\]\.issuer\.url: is required/],
  [at({ url: "http://id.example" }), /URL scheme must be https/],
  [at({ url: "https://a:b@id.example" }), /username or password/],
  [at({ url: "https://id.example?a" }), /must not contain a query/],
  [at({ url: "https://id.example#a" }), /must not contain a fragment/],
  [at({ url: OWN }), /must differ from the issuer of service account/],
  [at({ discoveryURL: "https://id.example/" }), /must be different from URL/],
  [at({ certificateAuthority: "no PEM" }), /contains no PEM certificate/],
  [at({ audiences: [] }), /at least one is required/],
  [at({ audiences: ["a", "a"], audienceMatchPolicy: "MatchAny" }), /contains a duplicate audience/],
  [at({ audiences: ["a", "b"] }), /audienceMatchPolicy: must be MatchAny/],
  [at({ egressSelectorType: "cluster" }), /egress selectors are not supported/],
  [{ jwt: [JWT, JWT] }, /jwt\[1\]\.issuer\.url: duplicate value/],
  [mapped({ username: {} }), /username: claim or expression is required/],
  [mapped({ username: { claim: "sub" } }), /username\.prefix: is required when claim is set/],
  [mapped({ username: { claim: "a", expression: "'a'" } }), /can't both be set/],
  [mapped({ username: { expression: "claims.", prefix: "" } }), /prefix: may not be specified/],
  [mapped({ username: { expression: "claims." } }), /expression: compilation failed/],
  [mapped({ username: { expression: "claims.email" } }), /claims\.email_verified must be used/],
  [mapped({ uid: { claim: "a", expression: "'a'" } }), /uid: claim and expression/],
  [mapped({ extra: [{ key: "foo", valueExpression: "'a'" }] }), /domain-prefixed path/],
  [mapped({ extra: [{ key: "a.example/Foo", valueExpression: "'a'" }] }), /must be lowercase/],
  [mapped({ extra: [{ key: "x.k8s.io/foo", valueExpression: "'a'" }] }), /reserved for Kubernetes/],
  [
    mapped({ extra: [{ key: "a.example/foo", valueExpression: "" }] }),
    /valueExpression: is required/,
  ],
  [ruled({}), /claim or expression is required/],
  [ruled({ claim: "hd", message: "m" }), /message: may not be specified/],
  [ruled({ expression: "true", requiredValue: "m" }), /requiredValue: may not be specified/],
  [ruled({ expression: "claims.sub" }), /must evaluate to bool/],
  [ruled({ claim: "hd" }, { claim: "hd" }), /claimValidationRules\[1\]\.claim: duplicate value/],
  [
    { jwt: [{ ...JWT, userValidationRules: [{ expression: "user.name == 'a'" }] }] },
    /undefined field/,
  ],
  [{ anonymous: { enabled: false, conditions: [{ path: "/livez" }] } }, /enabled should be set/],
  [{ anonymous: { enabled: true, paths: [] } }, /paths/],
];

Deno.test("authentication configuration: errors name the invalid field", () => {
  for (const [members, problem] of REFUSED) {
    const parsed = read(members);
    assert(parsed.kind === "malformed", JSON.stringify(members));
    assert.match(parsed.problems.join("\n"), problem);
  }
});

Deno.test("authentication configuration: all versions have the same meaning", () => {
  for (const version of ["v1", "v1beta1", "v1alpha1"]) {
    const apiVersion = `apiserver.config.k8s.io/${version}`;
    const { issuers } = configOf({ apiVersion, ...at({ certificateAuthority: PEM }) });
    assert.equal(issuers[0].caPem, PEM);
  }
  const anonymous = (enabled: boolean, ...paths: string[]) =>
    configOf({ anonymous: { enabled, conditions: paths.map((path) => ({ path })) } }).anonymous;
  assert.equal(configOf({}).anonymous, null);
  assert.equal(anonymous(false), "none");
  assert.equal(anonymous(true), "all");
  assert.deepEqual(anonymous(true, "/livez", "/readyz"), ["/livez", "/readyz"]);
});

const EVERYTHING = issuerOf({
  claimValidationRules: [
    { claim: "hd", requiredValue: "example.com" },
    { expression: "claims.exp - claims.nbf <= 3600", message: "it lives too long" },
  ],
  claimMappings: {
    username: { expression: "claims.email_verified ? claims.email : ''" },
    groups: { expression: "claims.roles.split(',')" },
    uid: { expression: "claims.ids.main__dot__id" },
    extra: [
      { key: "example.org/team", valueExpression: "claims.?team.orValue('')" },
      { key: "example.org/all", valueExpression: "claims.list.filter(x, x != 'b')" },
    ],
  },
  userValidationRules: [
    { expression: "!user.username.startsWith('system:')", message: "a reserved name" },
    { expression: "user.groups.all(group, group != 'admin')", message: "no admins" },
  ],
});

const CLAIMS = {
  hd: "example.com",
  exp: 7200,
  nbf: 3600,
  email: "ann@example.com",
  email_verified: true,
  roles: "dev,,ops",
  ids: { "main.id": "7" },
  list: ["a", "b", "c"],
  jti: "one",
};

const MADE: readonly (readonly [name: string, change: Claims, user: string | RegExp])[] = [
  ["all required values", {}, "ann@example.com 7 dev,ops"],
  ["a wrong value of a required claim", { hd: "evil.example" }, /claim hd is not the required one/],
  ["a missing required claim", { hd: undefined }, /claim hd/],
  ["a failed validation rule", { exp: 9999 }, /it lives too long/],
  ["a rule that can't be evaluated", { exp: "soon" }, /resulted in error/],
  ["a user name that the mapping rejects", { email_verified: false }, /username claim is missing/],
  ["a user name that is not a string", { email: 7 }, /must return a string/],
  ["groups that are not strings", { roles: 7 }, /resulted in error/],
  ["a user that a rule rejects", { email: "system:admin" }, /a reserved name/],
  ["a group that a rule rejects", { roles: "admin" }, /no admins/],
];

for (const [name, change, expected] of MADE) {
  Deno.test(`JWT claims with ${name}: ${typeof expected === "string" ? "accepted" : "rejected"}`, () => {
    const made = new ClaimReader(EVERYTHING).read({ ...CLAIMS, ...change });
    if (expected instanceof RegExp) {
      assert(typeof made === "string", JSON.stringify(made));
      assert.match(made, expected);
      return;
    }
    assert(typeof made !== "string", String(made));
    const groups = made.groups.filter((group) => group !== "system:authenticated");
    assert.equal(`${made.name} ${made.uid} ${groups}`, expected);
    assert.deepEqual(made.extra, {
      "authentication.kubernetes.io/credential-id": ["JTI=one"],
      "example.org/all": ["a", "c"],
    });
  });
}

const from = ({ url, ca }: OidcProvider, more: Record<string, unknown> = {}) => ({
  ...JWT,
  issuer: { ...ISSUER, url, certificateAuthority: ca.certificate, ...more },
});

const ports = { nowMillis: () => Date.now(), log: () => {} };

providerTest(
  "JWT: supports another discovery URL and distributed group claims",
  async (provider) => {
    const discoveryURL = `${provider.url}/elsewhere/openid-configuration`;
    const groups = { claim: "groups", prefix: "id:" };
    const jwt = { ...from(provider, { discoveryURL }), claimMappings: { ...BY_SUB, groups } };
    const source = new JwtSource(issuerOf(jwt), ports);
    let count = 0;
    const groupsOf = async (claims: Record<string, unknown>) => {
      // A new `jti` for each token, because verified tokens are cached for a short time.
      const token = await tokenOf(provider, { ...claims, jti: String(count++) });
      const verdict = await source.verify(token);
      return verdict?.kind === "accepted" ? verdict.user.groups.join() : verdict?.kind;
    };
    assert.equal(await groupsOf({ groups: "a" }), "id:a,system:authenticated");
    assert(provider.asked.includes("/elsewhere/openid-configuration"));
    const pointing = (endpoint: string) => ({
      _claim_names: { groups: "src" },
      _claim_sources: { src: { endpoint, access_token: "key" } },
    });
    provider.claims = { token: await tokenOf(provider, { groups: ["b"] }), accessToken: "key" };
    assert.equal(await groupsOf(pointing(`${provider.url}/claims`)), "id:b,system:authenticated");
    assert.equal(await groupsOf(pointing("http://localhost/claims")), "refused");
    provider.claims = {
      token: await tokenOf(provider, { aud: "x", groups: ["b"] }),
      accessToken: "key",
    };
    assert.equal(await groupsOf(pointing(`${provider.url}/claims`)), "refused");
    provider.claims = { ...provider.claims, accessToken: "other" };
    assert.equal(await groupsOf(pointing(`${provider.url}/claims`)), "refused");
    source.close();
  },
);

providerTest(
  "JWT: accepts several issuers, and those of a reloaded file",
  (one) =>
    withProvider(async (two) => {
      const issuers = (...providers: OidcProvider[]) =>
        configOf({ jwt: providers.map((provider) => from(provider)) }).issuers;
      let apply: (next: readonly JwtIssuer[]) => void | Promise<void> = () => {};
      const onReload = (take: typeof apply) => {
        apply = take;
        return () => {};
      };
      const startMillis = Date.now();
      const api = await startRealApi({
        startMillis,
        jwtIssuers: { initial: issuers(one), onReload },
      });
      const whoIs = async (provider: OidcProvider) => {
        const token = await tokenOf(provider);
        const review = { spec: { token } };
        const path = "/apis/authentication.k8s.io/v1/tokenreviews";
        return (await api.ask("POST", path, review)).json.status.user?.username;
      };
      try {
        assert.deepEqual([await whoIs(one), await whoIs(two)], ["ann", undefined]);
        await apply(issuers(one, two));
        assert.deepEqual([await whoIs(one), await whoIs(two)], ["ann", "ann"]);
        two.document = { issuer: "https://elsewhere" };
        const late = Promise.resolve(apply(issuers(two))).then(() => "taken", () => "refused");
        let outcome = "";
        void late.then((word) => outcome = word);
        await until(() => {
          api.clock.advance(1000);
          return outcome !== "";
        }, 5);
        assert.equal(outcome, "refused", "an issuer that does not answer changes nothing");
      } finally {
        await api.close();
      }
    }),
);

Deno.test("authentication configuration: anonymous requests are allowed at the configured paths", async () => {
  const { Authenticator } = await import("../authenticate.ts");
  const { anonymous } = configOf({
    anonymous: { enabled: true, conditions: [{ path: "/livez" }] },
  });
  const authenticator = new Authenticator({
    sources: [],
    anonymous: anonymous!,
    apiAudiences: [OWN],
  });
  const kinds = ["/livez", "/livez/ping", "/api"].map((path) => {
    const response = authenticator.authenticate(null, undefined, path);
    assert(!(response instanceof Promise));
    return response.kind;
  });
  assert.deepEqual(kinds, ["user", "refused", "refused"]);
});
