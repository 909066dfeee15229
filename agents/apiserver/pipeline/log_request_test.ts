/** The log names the cause of each rejection, once a minute and without secrets. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { request } from "node:https";
import { HandClock, type RealApi, withApi } from "../../../tests/fakes/api_server.ts";
import { verbosityOf } from "../../../tests/support/verbosity.ts";
import { currentVerbosity, formatLogLine, type Log } from "../../machine/log.ts";
import { untilPasses } from "../../../tests/until.ts";
import { Authenticator, staticTokenSource } from "../auth/authenticate.ts";
import { withBodies } from "./bodies.ts";

const DEFAULT = "/api/v1/namespaces/default";
const ANN = { user: { name: "ann\nwarn forged", groups: ["system:authenticated"] } };

/** @param run gets a function that returns the warnings since its last call */
function logTest(name: string, run: (api: RealApi, take: () => string) => Promise<void>): void {
  // Sockets close shortly after their streams.
  Deno.test({ name, sanitizeOps: false, sanitizeResources: false }, () => {
    const lines: string[] = [];
    const log: Log = (level, message, fields) => {
      if (level === "warn") lines.push(formatLogLine("", { level, message, fields }));
    };
    const staticTokens = [{ token: "known", ...ANN }];
    const config = { port: 0, startMillis: Date.now(), anonymous: "none", staticTokens } as const;
    return withApi((api) => run(api, () => lines.splice(0).join("\n")), {
      ...config,
      log,
      profiling: true,
    });
  });
}

async function create(api: RealApi, path: string, name: string, fields: object = {}) {
  const { json, status, text } = await api.ask("POST", path, { metadata: { name }, ...fields });
  assert.equal(status, 201, text);
  return json;
}

logTest("a 401 logs the cause of its authenticator, but not the token", async (api, take) => {
  const place = { host: "127.0.0.1", port: await api.server.listen(), agent: false };
  const check = async (token: string, cause: RegExp) => {
    const headers = { authorization: `Bearer ${token}` };
    const ca = api.server.pki.ca.certificate;
    const sent = request({ ...place, ca, headers, path: "/api?key=hidden" }).end();
    await once((await once(sent, "response"))[0].resume(), "end");
    const line = take();
    assert.match(line, /code=401 .* request="GET \/api" address=127.0.0.1/);
    assert.match(line, cause);
    assert(token === "" || !line.includes(token.split(".").at(-1)!), line);
  };
  await check("", /no bearer token or client certificate/);
  await check("hidden", /not in --token-auth-file/);
  await check(`e30.${btoa('{"iss":"other"}')}.hidden`, /its issuer other is not configured/);

  await check("abcdef.0123456789abcdef", /no bootstrap token has its ID/);
  await create(api, "/api/v1/namespaces/kube-system/secrets", "bootstrap-token-abcdef", {
    type: "bootstrap.kubernetes.io/token",
    stringData: {
      "token-id": "abcdef",
      "usage-bootstrap-authentication": "true",
      expiration: "2020-01-01T00:00:00Z",
    },
  });
  await check("abcdef.0123456789abcdef", /bootstrap token abcdef has expired/);

  await create(api, `${DEFAULT}/serviceaccounts`, "ci");
  const tokenOf = async (spec: object): Promise<string> =>
    (await create(api, `${DEFAULT}/serviceaccounts/ci/token`, "ci", { spec })).status.token;
  await check(await tokenOf({ audiences: ["vault"] }), /expected audience \[.+\], got \[vault\]/);
  const token = await tokenOf({ expirationSeconds: 600 });
  await check(`${token}A`, /no key of this cluster has signed it/);
  await api.ask("DELETE", `${DEFAULT}/serviceaccounts/ci`);
  await check(token, /default:ci: its ServiceAccount was deleted/);
  api.clock.jump(700_000);
  await check(token, /expired at 20.*\(subject system:serviceaccount:default:ci\)/);
  await api.ask("POST", "/apis/authentication.k8s.io/v1/tokenreviews", { spec: { token } });
  assert.match(take(), /rejected the token of a TokenReview .*expired at/);
});

logTest("a cause is logged once a minute, and many 403s don't hide a 401", async (api, take) => {
  const deny = (path = "/metrics") => api.ask("GET", path, undefined, ANN);
  for (let i = 0; i < 10; i++) await deny();
  assert.match(take(), /^.*code=403 .*cannot get path.* user="ann\\nwarn forged".*$/);
  api.clock.jump(60_000);
  await deny();
  assert.match(take(), /repeated=9$/);
  for (let i = 0; i < 100; i++) await deny(`/${i}`);
  assert.equal(take().split("\n").length, 63);
  await api.ask("POST", "/ui/sign-in", { code: "hidden" });
  assert.match(take(), /code=401 .*sign-in link/);
  using _ = verbosityOf(3);
  await deny();
  assert.match(take(), /code=403/);
});

logTest("admission logs its message, unless that can quote a Secret", async (api, take) => {
  const path = "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolic";
  const rule = { apiGroups: [""], apiVersions: ["v1"], operations: ["CREATE"] };
  await create(api, `${path}ies`, "echo", {
    spec: {
      matchConstraints: { resourceRules: [{ ...rule, resources: ["secrets", "configmaps"] }] },
      validations: [{ expression: "false", messageExpression: "'got ' + object.data.a" }],
    },
  });
  const spec = { policyName: "echo", validationActions: ["Deny"] };
  await create(api, `${path}ybindings`, "echo", { spec });
  const object = { metadata: { name: "a" }, data: { a: "c2VjcmV0" } };
  await api.ask("POST", `${DEFAULT}/configmaps`, object);
  assert.match(take(), /code=422 reason="admission: .*'echo'.*got c2VjcmV0/);
  assert.match((await api.ask("POST", `${DEFAULT}/secrets`, object)).text, /c2VjcmV0/);
  assert.match(take(), /^(?!.*c2VjcmV0).*admission: Policy 'echo'; its message is omitted/);
  await api.ask("POST", `${DEFAULT}/secrets`, { ...object, metadata: { name: "NOT VALID" } });
  await api.ask("GET", `${DEFAULT}/secrets/a`);
  assert.equal(take(), "");
});

logTest("a 429 of flow control names the priority level and the FlowSchema", async (api, take) => {
  const path = "/apis/flowcontrol.apiserver.k8s.io/v1";
  const limited = {
    nominalConcurrencyShares: 1,
    borrowingLimitPercent: 0,
    limitResponse: { type: "Reject" },
  };
  await create(api, `${path}/prioritylevelconfigurations`, "tiny", {
    spec: { type: "Limited", limited },
  });
  await create(api, `${path}/flowschemas`, "users", {
    spec: {
      priorityLevelConfiguration: { name: "tiny" },
      rules: [{
        subjects: [{ kind: "User", user: { name: "*" } }],
        nonResourceRules: [{ verbs: ["*"], nonResourceURLs: ["*"] }],
      }],
    },
  });
  await untilPasses(async () => {
    await Promise.all(Array.from({ length: 20 }, () => api.ask("GET", "/api", undefined, ANN)));
    assert.match(
      take(),
      /^.*code=429 .*concurrency-limit: priority level tiny .*FlowSchema users.*$/,
    );
  });
});

logTest("only an authorized PUT of a number changes the verbosity", async (api) => {
  using _ = verbosityOf(0);
  const statuses = [
    await api.ask("PUT", "/debug/flags/v", "2\n"),
    await api.ask("PUT", "/debug/flags/v", "4", ANN),
    await api.ask("POST", "/debug/flags/v", "4"),
    await api.ask("PUT", "/debug/flags/v", "loud"),
  ].map(({ status }) => status);
  assert.deepEqual([statuses, currentVerbosity()], [[200, 403, 406, 400], 2]);
});

Deno.test("the listeners of balsa ui and of forks log a 401", async () => {
  const reasons: unknown[] = [];
  const log: Log = (_level, _message, fields) => void reasons.push(fields?.reason);
  const sources = [staticTokenSource(() => [{ token: "known", ...ANN }])];
  const { authenticate } = withBodies(
    { clock: new HandClock(), log },
    {
      authenticator: new Authenticator({ sources, anonymous: "none", apiAudiences: [] }),
      isPublic: () => false,
      isForwarded: () => false,
      handle: () => assert.fail(),
    },
  );
  const peer = { user: null, isUnverified: false, address: "" };
  const userOf = (token: string) =>
    authenticate({ method: "GET", path: "/api", query: "", header: () => `Bearer ${token}` }, peer);
  assert.deepEqual([await userOf("known"), await userOf("other")], [ANN.user, null]);
  assert.match(reasons.join(), /^no authenticator accepts/);
});
