/** Tests of clients that don't finish their requests or don't read responses, over real sockets. */
import assert from "node:assert/strict";
import { type RealApi, withApi } from "../../../tests/fakes/api_server.ts";
import {
  type Exchange,
  type Protocol,
  PROTOCOLS,
  SlowClient,
  type Target,
} from "../../../tests/fakes/slow_client.ts";
import { until } from "../../../tests/until.ts";
import { encodeUtf8 } from "../../api/text/utf8.ts";
import { BODY_LIMIT_BYTES } from "../body_limit.ts";

const MAPS = "/api/v1/namespaces/default/configmaps";
const NOTHING = new Uint8Array(0);

interface Served {
  readonly api: RealApi;
  readonly anonymous: Target;
  /** A service account that can edit the default namespace. */
  readonly editor: Target;
}

function servedTest(name: string, run: (served: Served, protocol: Protocol) => Promise<void>) {
  for (const protocol of PROTOCOLS) {
    const fn = () =>
      withApi(async (api) => {
        const anonymous = { port: await api.server.listen(), ca: api.server.pki.ca.certificate };
        await api.ask(
          "POST",
          "/apis/rbac.authorization.k8s.io/v1/namespaces/default/rolebindings",
          {
            metadata: { name: "edit" },
            roleRef: {
              apiGroup: "rbac.authorization.k8s.io",
              kind: "ClusterRole",
              name: "cluster-admin",
            },
            subjects: [{ kind: "ServiceAccount", name: "default", namespace: "default" }],
          },
        );
        const path = "/api/v1/namespaces/default/serviceaccounts/default/token";
        const { token } = (await api.ask("POST", path, { spec: {} })).json.status;
        await run({ api, anonymous, editor: { ...anonymous, token } }, protocol);
      }, { port: 0, startMillis: Date.now() });
    Deno.test({ name: `${protocol}: ${name}`, sanitizeOps: false, sanitizeResources: false, fn });
  }
}

async function statusOf(exchange: Exchange): Promise<number> {
  await until(() => exchange.status !== 0 || exchange.isOver);
  return exchange.status;
}

/** A metric of flow control for service accounts. */
async function flowMetric(api: RealApi, name: string): Promise<number> {
  const { text } = await api.ask("GET", "/metrics");
  const line = new RegExp(`^apiserver_flowcontrol_${name}{.*"service-accounts".*} (\\d+)`, "m");
  return Number(line.exec(text)?.[1] ?? 0);
}

servedTest("a request is rejected on its head, before its body", async (served, protocol) => {
  const { anonymous, editor } = served;
  const cases = [
    [{ ...anonymous, token: "wrong" }, MAPS, 100, 401],
    [anonymous, MAPS, 100, 403],
    [anonymous, MAPS, 3_000_000, 403],
    [anonymous, MAPS, undefined, 403],
    [anonymous, "/api/v1/namespaces/default/pods/p/proxy/", 3_000_000, 403],
    [editor, "/api/v1/namespaces/kube-system/configmaps", 3_000_000, 403],
    [editor, MAPS, BODY_LIMIT_BYTES + 1, 413],
    [anonymous, "/ui/sign-in", 20_000, 413],
    [anonymous, "/ui/index.html", 20_000, 413],
  ] as const;
  for (const [target, path, length, expected] of cases) {
    using client = await SlowClient.connect(protocol, target);
    const exchange = client.start({ path, length, body: NOTHING });
    assert.equal(await statusOf(exchange), expected, `${path} ${length}`);
    await until(() => exchange.isOver);
    assert.equal(JSON.parse(exchange.text).code, expected);
  }
});

servedTest("a body without a length is rejected at its limit", async (served, protocol) => {
  using client = await SlowClient.connect(protocol, served.editor);
  const large = client.start({ path: MAPS, body: new Uint8Array(BODY_LIMIT_BYTES + 1) });
  assert.equal(await statusOf(large), 413);
  const signIn = client.start({ path: "/ui/sign-in", body: new Uint8Array(20_000) });
  assert.equal(await statusOf(signIn), 413);
});

servedTest(
  "an unfinished body holds no seat, and counts as one request",
  async (served, protocol) => {
    const { api, editor } = served;
    using client = await SlowClient.connect(protocol, editor);
    const text = "x".repeat(900_000);
    const exchanges = ["sized", "unsized"].map((name) => {
      const body = encodeUtf8(JSON.stringify({ metadata: { name }, data: { text } }));
      const length = name === "sized" ? body.length : undefined;
      const exchange = client.start({ path: MAPS, length, body: body.subarray(0, 500_000) });
      return { exchange, rest: body.subarray(500_000) };
    });
    await until(async () => await flowMetric(api, "dispatched_requests_total") === 2);
    assert.equal(await flowMetric(api, "current_executing_seats"), 0);
    for (const { exchange, rest } of exchanges) {
      exchange.finish(rest);
      await until(() => exchange.isOver);
      assert.equal(JSON.parse(exchange.text).data.text, text);
    }
    assert.equal(await flowMetric(api, "dispatched_requests_total"), 2);
  },
);

servedTest(
  "a permission that is revoked while a body arrives does not apply",
  async ({ api, editor }, protocol) => {
    using client = await SlowClient.connect(protocol, editor);
    const exchange = client.start({ path: MAPS, body: NOTHING });
    await until(async () => await flowMetric(api, "dispatched_requests_total") === 1);
    await api.ask(
      "DELETE",
      "/apis/rbac.authorization.k8s.io/v1/namespaces/default/rolebindings/edit",
    );
    api.clock.advance(2_000);
    exchange.finish(encodeUtf8('{"metadata":{"name":"late"}}'));
    assert.equal(await statusOf(exchange), 403);
  },
);

servedTest("a body that does not end is aborted after a minute", async (served, protocol) => {
  const { api, editor } = served;
  using client = await SlowClient.connect(protocol, editor);
  const exchange = client.start({ path: MAPS, length: 100, body: NOTHING });
  await until(async () => await flowMetric(api, "dispatched_requests_total") === 1);
  api.clock.advance(65_000);
  await until(() => exchange.isOver);
  const counted = /^apiserver_request_total{(?=.*"configmaps")(?=.*"400").*} 1$/m;
  await until(async () => counted.test((await api.ask("GET", "/metrics")).text));
});

servedTest(
  "an unread list keeps its seats for seconds, and ends after a minute",
  async (served, protocol) => {
    const { api, editor } = served;
    // More than the buffers of a TCP connection.
    const data = { text: "x".repeat(1_000_000) };
    for (let i = 0; i < 24; i++) await api.ask("POST", MAPS, { metadata: { name: `m${i}` }, data });
    using client = await SlowClient.connect(protocol, editor);
    const lists = ["application/json", "application/vnd.kubernetes.protobuf"]
      .map((accept) => client.start({ path: MAPS, headers: { accept }, isUnread: true }));
    for (const list of lists) assert.equal(await statusOf(list), 200);
    assert.equal(await flowMetric(api, "current_executing_requests"), 2);
    await until(async () => {
      api.clock.advance(1_000);
      return await flowMetric(api, "current_executing_requests") === 0;
    }, 100);
    assert.ok(lists.every(({ isOver }) => !isOver));
    // A client that does not read its socket can't see that it was closed.
    if (protocol === "HTTP/1.1") return;
    api.clock.advance(65_000);
    await until(() => lists.every(({ isOver }) => isOver));
  },
);

servedTest(
  "a list whose client disconnects returns its seats",
  async ({ api, editor }, protocol) => {
    const data = { text: "x".repeat(1_000_000) };
    for (let i = 0; i < 24; i++) await api.ask("POST", MAPS, { metadata: { name: `m${i}` }, data });
    {
      using client = await SlowClient.connect(protocol, editor);
      assert.equal(await statusOf(client.start({ path: MAPS, isUnread: true })), 200);
      assert.equal(await flowMetric(api, "current_executing_requests"), 1);
    }
    await until(async () => await flowMetric(api, "current_executing_requests") === 0);
  },
);

servedTest(
  "a body that ends after its session is rejected",
  async ({ anonymous, api }, protocol) => {
    const { token } =
      (await api.ask("POST", "/ui/sign-in", { code: api.server.createSignInCode() })).json;
    using client = await SlowClient.connect(protocol, { ...anonymous, token });
    const dispatched = /^apiserver_flowcontrol_dispatched_requests_total{.*"exempt".*} (\d+)/m;
    // Each scrape is dispatched, too.
    let scrapes = 0;
    const count = async () =>
      Number(dispatched.exec((await api.ask("GET", "/metrics")).text)![1]) - scrapes++;
    const before = await count();
    const exchange = client.start({ path: MAPS, body: NOTHING });
    await until(async () => await count() > before);
    const headers = { authorization: `Bearer ${token}` };
    assert.equal((await api.ask("DELETE", "/ui/sign-in", undefined, { headers })).status, 200);
    exchange.finish(encodeUtf8('{"metadata":{"name":"late"}}'));
    assert.equal(await statusOf(exchange), 401);
  },
);
