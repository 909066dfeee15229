/** Tests of invalid kubeconfigs and their errors. */
import assert from "node:assert/strict";
import { parseDocument } from "./document.ts";
import { proxyFromEnvironment } from "./environment_proxy.ts";
import { selectContext } from "./select.ts";

const EXEC = {
  command: "c",
  apiVersion: "client.authentication.k8s.io/v1",
  interactiveMode: "Never",
};

function problemOf(config: object): string {
  try {
    selectContext(parseDocument(JSON.stringify(config)));
  } catch (error) {
    return (error as Error).message;
  }
  return "";
}

const configOf = (cluster: object, user: object) => ({
  "current-context": "x",
  contexts: [{ name: "x", context: { cluster: "c", user: "u" } }],
  clusters: [{ name: "c", cluster: { server: "https://a", ...cluster } }],
  users: [{ name: "u", user }],
});

const problemOfEntries = (cluster: object, user: object) => problemOf(configOf(cluster, user));

const DATA = btoa("x");

const refused: readonly (readonly [cluster: object, user: object, problem: RegExp])[] = [
  [{ server: null }, {}, /cluster "c": it has no server/],
  [{ server: "a:6443" }, {}, /must be an http or https URL, not "a:6443"/],
  [{ "proxy-url": "ftp://a" }, {}, /proxy-url must be an http, https or socks5 URL/],
  [{ "insecure-skip-tls-verify": "yes" }, {}, /insecure-skip-tls-verify: must be true or false/],
  [
    { "insecure-skip-tls-verify": true, "certificate-authority": "a" },
    {},
    /insecure-skip-tls-verify and a certificate authority can't be combined/,
  ],
  [
    { "certificate-authority": "a", "certificate-authority-data": DATA },
    {},
    /certificate-authority and certificate-authority-data are both set/,
  ],
  [{}, { token: "secret", username: "u" }, /both a token and a username/],
  [{}, { token: 123 }, /users\[0\]\.user\.token: must be text; put it in quotes/],
  [{}, { "client-certificate": "a" }, /client-certificate and no client-key/],
  [
    {},
    { "client-certificate": "a", "client-key": "a", "client-key-data": DATA },
    /client-key and client-key-data are both set/,
  ],
  [{}, { "auth-provider": { name: "gcp" } }, /auth-provider "gcp" is not supported; use exec/],
  [{}, { "as-groups": ["a"] }, /as-uid, as-groups and as-user-extra need as/],
  [{}, { exec: { ...EXEC, command: "" } }, /exec has no command/],
  [{}, { exec: { ...EXEC, apiVersion: "v1" } }, /exec's apiVersion must be .*v1beta1, not "v1"/],
  [{}, { exec: { ...EXEC, interactiveMode: null } }, /interactiveMode must be Never, IfAvailable/],
  [{}, { exec: { ...EXEC, env: [{ value: "a" }] } }, /env without a name/],
];

Deno.test("kubeconfig: an invalid value is rejected with its name, and errors contain no credentials", () => {
  assert.equal(problemOfEntries({}, {}), "");
  assert.equal(problemOfEntries({}, { exec: EXEC }), "");
  for (const [cluster, user, problem] of refused) {
    const message = problemOfEntries(cluster, user);
    assert.match(message, problem);
    assert.doesNotMatch(message, /secret/);
  }
});

Deno.test("kubeconfig: the ID token of the auth-provider oidc is used until it expires", () => {
  const tokenUntil = (exp: number) => `e30.${btoa(JSON.stringify({ exp })).replaceAll("=", "")}.x`;
  const userWith = (token?: string) => (
    { "auth-provider": { name: "oidc", config: { "client-id": "a", "id-token": token } } }
  );
  const valid = tokenUntil(2 ** 40);
  const { user } = selectContext(parseDocument(JSON.stringify(configOf({}, userWith(valid)))));
  assert.equal(user.token, valid);
  for (const token of [tokenUntil(1), "secret", undefined]) {
    assert.match(problemOfEntries({}, userWith(token)), /missing or has expired; kubectl renews/);
  }
});

Deno.test("kubeconfig: the cluster and user of a context must exist; null counts as absent", () => {
  const clusters = [{ name: "c", cluster: { server: "https://a" } }];
  const of = (context: object | null, rest: object = {}) =>
    problemOf({ "current-context": "x", clusters, contexts: [{ name: "x", context }], ...rest });
  assert.match(of({ cluster: "d" }), /context "x" refers to the cluster "d", which does not exist/);
  assert.match(of({ cluster: "c", user: "u" }), /refers to the user "u", which does not exist/);
  assert.match(of(null), /context "x" names no cluster/);
  assert.match(problemOf({ clusters, users: null }), /no current-context: choose one/);
  assert.match(problemOf({ kind: "Pod" }), /kubeconfig's kind: must be "Config"/);
  assert.match(problemOf({ clusters: [...clusters, ...clusters] }), /clusters name "c" twice/);
  // An empty user name stands for anonymous requests.
  assert.equal(of({ cluster: "c", user: "" }, { users: null, preferences: {} }), "");
});

Deno.test("the environment's proxy is used for all servers except those in NO_PROXY", () => {
  const via = (server: string, variables: Readonly<Record<string, string>>) =>
    proxyFromEnvironment(server, (name) => variables[name]);
  const proxy = "http://proxy:3128";
  assert.equal(via("https://a.example", { HTTPS_PROXY: proxy }), proxy);
  assert.equal(via("https://a.example", { https_proxy: "proxy:3128" }), proxy);
  assert.equal(via("https://a.example", { HTTP_PROXY: proxy }), undefined);
  for (const server of ["https://localhost:6443", "https://127.0.0.1", "https://[::1]:1"]) {
    assert.equal(via(server, { HTTPS_PROXY: proxy }), undefined, server);
  }
  const table: readonly (readonly [exception: string, server: string, isDirect: boolean])[] = [
    ["example.com", "https://example.com", true],
    ["example.com", "https://a.example.com", true],
    ["example.com", "https://anexample.com", false],
    [".example.com", "https://example.com", false],
    ["*.example.com", "https://a.example.com", true],
    ["a, Example.com:6443", "https://example.com:6443", true],
    ["example.com:6443", "https://example.com", false],
    ["10.0.0.0/8", "https://10.1.2.3:6443", true],
    ["10.0.0.0/8", "https://11.1.2.3:6443", false],
    ["10.1.2.3", "https://10.1.2.3:6443", true],
    ["fd00::1", "https://[fd00::1]:6443", true],
    ["*", "https://example.com", true],
  ];
  for (const [exception, server, isDirect] of table) {
    const found = via(server, { HTTPS_PROXY: proxy, NO_PROXY: exception });
    assert.equal(found === undefined, isDirect, `${exception} ${server}`);
  }
});
