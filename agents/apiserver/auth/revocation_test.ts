/**
 * Tests that no decision about a token or a permission outlives its reason, on connections that
 * stay open.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:http2";
import { Agent, request } from "node:https";
import { podNamed, type RealApi, withApi } from "../../../tests/fakes/api_server.ts";
import { startWebhookServer } from "../../../tests/fakes/webhook_server.ts";
import { createInProcessClient } from "../../client/in_process.ts";
import { delegateAccess } from "../../runtime/serving/delegated_access.ts";
import type { StaticToken } from "./authenticate.ts";

const DEFAULT = "/api/v1/namespaces/default";
const RBAC = "/apis/rbac.authorization.k8s.io/v1";
const SECRET = `${DEFAULT}/secrets/s`;

type Headers = Readonly<Record<string, string>>;

interface Scene {
  readonly api: RealApi;
  /** The token file. */
  readonly tokens: StaticToken[];
  /** Tokens that the webhook accepts. */
  readonly known: Set<string>;
  /** Reads the Secret twice on each of two lasting connections. @returns the common status */
  status(token: string, headers?: Headers): Promise<number>;
  create(url: string, object: object): Promise<{ status: { token: string } }>;
}

function revocationTest(name: string, run: (scene: Scene) => Promise<void>): void {
  const fn = async () => {
    const tokens: StaticToken[] = [];
    const known = new Set<string>();
    const hook = await startWebhookServer(({ spec }) => {
      const status = { authenticated: known.has(spec.token), user: { username: "ann" } };
      return { text: JSON.stringify({ status }) };
    });
    const endpoint = { server: hook.url, ca: atob(hook.caBundle) };
    const tokenWebhook = { endpoint, version: "v1", cacheTtlMillis: 20_000 } as const;
    await withApi(async (api) => {
      const create: Scene["create"] = async (url, object) => {
        const response = await api.ask("POST", url, object);
        assert.equal(response.status, 201, response.text);
        return response.json;
      };
      await create(`${DEFAULT}/secrets`, { metadata: { name: "s" } });
      const { status, close } = openConnections(api, await api.server.listen());
      await run({ api, tokens, known, status, create }).finally(close);
    }, { port: 0, startMillis: Date.now(), staticTokens: () => tokens, tokenWebhook })
      .finally(() => hook.close());
  };
  // Sockets close shortly after their streams.
  Deno.test({ name, sanitizeOps: false, sanitizeResources: false, fn });
}

function openConnections(api: RealApi, port: number) {
  const ca = api.server.pki.ca.certificate;
  const session = connect(`https://127.0.0.1:${port}`, { ca }).on("error", () => {});
  const agent = new Agent({ ca, keepAlive: true, maxSockets: 1 });
  const overHttp2 = async (headers: Headers) => {
    const stream = session.request({ ":path": SECRET, ...headers }).resume();
    return Number((await once(stream, "response"))[0][":status"]);
  };
  const overHttp1 = async (headers: Headers) => {
    const sent = request({ host: "127.0.0.1", port, path: SECRET, agent, headers }).end();
    const [response] = await once(sent, "response");
    await once(response.resume(), "end");
    return Number(response.statusCode);
  };
  const status: Scene["status"] = async (token, more) => {
    const headers = { authorization: `Bearer ${token}`, ...more };
    const codes = new Set<number>();
    for (const get of [overHttp2, overHttp2, overHttp1, overHttp1]) codes.add(await get(headers));
    assert.equal(codes.size, 1, [...codes].join(" "));
    return [...codes][0];
  };
  return { status, close: () => void [session.destroy(), agent.destroy()] };
}

/** Creates a ClusterRole and its binding. */
async function grant({ create }: Scene, name: string, subject: object, rule: object) {
  await create(`${RBAC}/clusterroles`, {
    metadata: { name },
    rules: [{ apiGroups: [""], ...rule }],
  });
  const roleRef = { kind: "ClusterRole", name };
  await create(`${RBAC}/clusterrolebindings`, { metadata: { name }, roleRef, subjects: [subject] });
}

const READ = { verbs: ["get"], resources: ["secrets"] };
const EVERY_USER = { kind: "Group", name: "system:authenticated" };

function addToken({ tokens }: Scene, name: string, ...groups: string[]): string {
  const token = `token-of-${name}`;
  tokens.push({ token, user: { name, groups: [...groups, "system:authenticated"] } });
  return token;
}

async function issue({ create }: Scene, kind?: string, name?: string): Promise<string> {
  const spec = kind === undefined ? {} : { boundObjectRef: { apiVersion: "v1", kind, name } };
  return (await create(`${DEFAULT}/serviceaccounts/default/token`, { spec })).status.token;
}

revocationTest("revocation: a token ends with its object, for the next request", async (scene) => {
  const { api, create, status } = scene;
  await grant(scene, "read", EVERY_USER, READ);
  await create(`${DEFAULT}/pods`, podNamed("p"));
  await create(`${DEFAULT}/secrets`, { metadata: { name: "bound" } });
  await create("/api/v1/nodes", { metadata: { name: "n1" } });
  await create("/api/v1/namespaces/kube-system/secrets", {
    metadata: { name: "bootstrap-token-abcdef" },
    type: "bootstrap.kubernetes.io/token",
    stringData: {
      "token-id": "abcdef",
      "token-secret": "0123456789abcdef",
      "usage-bootstrap-authentication": "true",
    },
  });
  const objects = [
    [await issue(scene, "Pod", "p"), `${DEFAULT}/pods/p`],
    [await issue(scene, "Secret", "bound"), `${DEFAULT}/secrets/bound`],
    [await issue(scene, "Node", "n1"), "/api/v1/nodes/n1"],
    ["abcdef.0123456789abcdef", "/api/v1/namespaces/kube-system/secrets/bootstrap-token-abcdef"],
    [await issue(scene), `${DEFAULT}/serviceaccounts/default`],
  ];
  for (const [token, url] of objects) {
    assert.equal(await status(token), 200, url);
    assert.equal((await api.ask("DELETE", url)).status, 200, url);
    assert.equal(await status(token), 401, url);
  }
  const listed = addToken(scene, "ann");
  assert.equal(await status(listed), 200);
  scene.tokens.pop();
  assert.equal(await status(listed), 401);
});

revocationTest("revocation: a cached token expires on time", async (scene) => {
  const { api: { ask, clock }, create, known, status } = scene;
  await grant(scene, "read", EVERY_USER, READ);
  const metadata = { name: "held", finalizers: ["example.com/hold"] };
  await create(`${DEFAULT}/secrets`, { metadata });
  const held = await issue(scene, "Secret", "held");
  const spec = { expirationSeconds: 600 };
  const short = (await create(`${DEFAULT}/serviceaccounts/default/token`, { spec })).status.token;
  known.add("of-webhook");
  const statuses = async () => [
    await status("of-webhook"),
    await status(held),
    await status(short),
  ];
  assert.deepEqual(await statuses(), [200, 200, 200]);
  known.clear();
  await ask("DELETE", `${DEFAULT}/secrets/held`);
  assert.deepEqual(await statuses(), [200, 200, 200]);
  clock.advance(20_000);
  assert.deepEqual(await statuses(), [401, 200, 200]);
  clock.advance(41_000);
  assert.deepEqual(await statuses(), [401, 401, 200], "a minute after the deletion began");
  // In steps, because the server closes idle connections.
  for (let step = 0; step < 19; step++) {
    clock.advance(30_000);
    assert.equal(await status(short), 200);
  }
  clock.advance(30_000);
  assert.equal(await status(short), 401, "a minute after its expiry");
});

revocationTest("revocation: roles and bindings apply to the next request", async (scene) => {
  const { api, status } = scene;
  const ann = addToken(scene, "ann");
  const subject = { kind: "User", name: "ann" };
  const headers = { "content-type": "application/merge-patch+json" };
  const revocations: [string, string, object?][] = [
    ["DELETE", "clusterrolebindings"],
    ["PATCH", "clusterrolebindings", { subjects: [] }],
    ["DELETE", "clusterroles"],
    ["PATCH", "clusterroles", { rules: [] }],
  ];
  for (const [at, [method, plural, patch]] of revocations.entries()) {
    await grant(scene, `read-${at}`, subject, READ);
    assert.equal(await status(ann), 200);
    await api.ask(method, `${RBAC}/${plural}/read-${at}`, patch, patch && { headers });
    assert.equal(await status(ann), 403, `${method} ${plural}`);
  }
});

revocationTest("revocation: impersonation is authorized for each request", async (scene) => {
  const { api, status } = scene;
  const ann = addToken(scene, "ann");
  await grant(scene, "read", { kind: "User", name: "bob" }, READ);
  const rule = { verbs: ["impersonate"], resources: ["users"] };
  await grant(scene, "act", { kind: "User", name: "ann" }, rule);
  const asBob = { "impersonate-user": "bob" };
  assert.equal(await status(ann, asBob), 200);
  assert.equal(await status(ann), 403, "the connection does not keep the user");
  await api.ask("DELETE", `${RBAC}/clusterrolebindings/act`);
  assert.equal(await status(ann, asBob), 403);
});

revocationTest("revocation: a node can't read the Secret of a deleted pod", async (scene) => {
  const { api, create, status } = scene;
  const node = addToken(scene, "system:node:n1", "system:nodes");
  const { metadata, spec } = podNamed("p");
  const imagePullSecrets = [{ name: "s" }];
  await create(`${DEFAULT}/pods`, {
    metadata,
    spec: { ...spec, nodeName: "n1", imagePullSecrets },
  });
  assert.equal(await status(node), 200);
  await api.ask("DELETE", `${DEFAULT}/pods/p?gracePeriodSeconds=0`);
  assert.equal(await status(node), 403);
});

revocationTest("revocation: kubelets and components cache no decision", async (scene) => {
  const { api } = scene;
  const user = { name: "kubelet", groups: ["system:masters"] };
  const access = delegateAccess(createInProcessClient({ port: api.server.port, user }));
  await grant(scene, "logs", EVERY_USER, { verbs: ["get"], resources: ["nodes/log"] });
  const token = await issue(scene);
  const account = (await access.identify(token))!;
  const resourceAttributes = { verb: "get", resource: "nodes", subresource: "log" };
  assert.equal(await access.allows(account, { resourceAttributes }), true);
  await api.ask("DELETE", `${RBAC}/clusterrolebindings/logs`);
  assert.equal(await access.allows(account, { resourceAttributes }), false);
  await api.ask("DELETE", `${DEFAULT}/serviceaccounts/default`);
  assert.equal(await access.identify(token), null);
});
