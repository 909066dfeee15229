/** Writes on workers have the results of writes on the main thread. */
import assert from "node:assert/strict";
import {
  ADMIN,
  type AskOptions,
  type FakeApi,
  podNamed,
  storeObject,
  type TestResponse,
  withApi,
} from "../../../tests/fakes/api_server.ts";
import { define, definition, type Json, widget, WIDGETS } from "../../../tests/fakes/widgets.ts";
import { until } from "../../../tests/until.ts";
import { pods } from "../../api/resources.ts";
import { createInProcessClient } from "../../client/in_process.ts";
import { DEFAULT_ADMISSION } from "../admission/settings.ts";

const SPACE = "/api/v1/namespaces/default";
const [PODS, MAPS] = [`${SPACE}/pods`, `${SPACE}/configmaps`];
const ADMISSION = "/apis/admissionregistration.k8s.io/v1";
const ALWAYS = { socketThreads: 0, writeThreads: 2, isFixed: true };

type Step = readonly [method: string, url: string, body?: unknown, options?: AskOptions];

const typed = (type: string) => ({ headers: { "content-type": `application/${type}` } });
const MERGE = typed("merge-patch+json");

async function metric(api: FakeApi, name: string): Promise<number> {
  const { text } = await api.ask("GET", "/metrics");
  const line = text.split("\n").find((one) => one.startsWith(`balsa_apiserver_${name} `));
  return line === undefined ? NaN : Number(line.split(" ")[1]);
}

const completed = (api: FakeApi) => metric(api, 'thread_writes_total{result="completed"}');

function workerTest(name: string, run: (api: FakeApi) => Promise<void>): void {
  Deno.test(name, () => withApi(run, { threads: ALWAYS }));
}

/** Without the values that depend on random numbers and on earlier writes. */
function comparable({ status, text, response }: TestResponse) {
  const plain = text.replace(/"(uid|resourceVersion)": ?"[^"]*"/g, '"$1":""')
    .replace(/kube-api-access-\w+/g, "");
  return { status, headers: response.headers, body: JSON.parse(plain) };
}

const map = (name: string, data: object) => ({
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { name },
  data,
});
const lease = { metadata: { name: "l" }, spec: { holderIdentity: "a" } };
const event = { metadata: { name: "e" }, involvedObject: { namespace: "default" }, reason: "a" };
const LEASES = "/apis/coordination.k8s.io/v1/namespaces/default/leases";
const asNode = { ...MERGE, user: { name: "system:node:n", groups: ["system:nodes"] } };

const RBAC = "/apis/rbac.authorization.k8s.io/v1";
const APPS = "/apis/apps/v1/namespaces/default";
const service = (name: string) => ({
  metadata: { name },
  spec: { clusterIP: "10.96.0.50", ports: [{ port: 80 }] },
});
const role = { metadata: { name: "r" }, rules: [{ verbs: ["get"], nonResourceURLs: ["/x"] }] };
const deployment = {
  metadata: { name: "d" },
  spec: {
    selector: { matchLabels: { app: "d" } },
    template: { metadata: { labels: { app: "d" } }, spec: podNamed("d").spec },
  },
};

const STEPS: readonly Step[] = [
  ["POST", `${PODS}?fieldManager=m`, podNamed("a", { app: "web" })],
  ["POST", PODS, { ...podNamed("b"), unknown: 1 }],
  ["POST", PODS, podNamed("a")],
  ["POST", PODS, podNamed("Not valid")],
  ["POST", `${PODS}?fieldValidation=Strict`, { ...podNamed("c"), unknown: 1 }],
  ["POST", `${PODS}?dryRun=All`, podNamed("c")],
  ["POST", "/api/v1/namespaces/missing/pods", podNamed("c")],
  ["POST", PODS, podNamed("c"), { headers: { accept: "text/plain" } }],
  ["GET", `${PODS}/c`],
  ["PATCH", `${PODS}/a/status`, { status: { message: "ü \n 😀" } }, MERGE],
  ["PATCH", `${PODS}/a/status`, { status: { message: "ü \n 😀" } }, MERGE],
  ["POST", `${PODS}/a/binding`, { metadata: { name: "a" }, target: { name: "n" } }],
  ["PATCH", `${PODS}/a/status`, { status: { phase: "Running" } }, asNode],
  ["PATCH", `${PODS}/b/status`, { status: { phase: "Running" } }, asNode],
  ["PATCH", `${PODS}/a`, { metadata: { finalizers: ["a.example/f"] } }, MERGE],
  ["PATCH", `${PODS}/a`, { metadata: { resourceVersion: "1" } }, MERGE],
  ["DELETE", `${PODS}/a?gracePeriodSeconds=0`],
  ["PATCH", `${PODS}/a`, { metadata: { finalizers: null } }, MERGE],
  ["GET", `${PODS}/a`],
  ["POST", MAPS, "metadata: {name: m}\ndata: {__proto__: a}", typed("yaml")],
  ["PUT", `${MAPS}/m?pretty=true`, map("m", { b: "2" })],
  [
    "PATCH",
    `${MAPS}/m`,
    [{ op: "add", path: "/data/c", value: "" }],
    typed("json-patch+json"),
  ],
  ["PATCH", `${MAPS}/m?fieldManager=m`, map("m", { d: "4" }), typed("apply-patch+yaml")],
  ["PATCH", `${MAPS}/m?fieldManager=o`, map("m", { d: "5" }), typed("apply-patch+yaml")],
  ["PATCH", `${MAPS}/z?fieldManager=m`, map("z", {}), typed("apply-patch+yaml")],
  ["POST", LEASES, lease],
  ["PATCH", `${LEASES}/l`, { spec: { holderIdentity: "b" } }, MERGE],
  ["POST", `${SPACE}/events`, event],
  ["PATCH", `${SPACE}/events/e`, { count: 2 }, MERGE],
  ["POST", "/api/v1/nodes", { metadata: { name: "n" } }],
  ["POST", WIDGETS, widget({ size: "small", locked: "a", pruned: 1 })],
  ["PATCH", `${WIDGETS}/w/status`, { status: { replicas: 1 } }, MERGE],
  ["PATCH", `${WIDGETS}/w`, { spec: { replicas: 2 } }, MERGE],
  ["PATCH", `${WIDGETS}/w`, { spec: { locked: "b" } }, MERGE],
  ["GET", `${WIDGETS}/w?pretty=true`],
  ["POST", "/api/v1/namespaces", { metadata: { name: "other" } }],
  ["POST", `${SPACE}/services`, service("a")],
  ["POST", `${SPACE}/services`, service("b")],
  ["DELETE", `${SPACE}/services/a`],
  ["POST", `${SPACE}/services`, service("b")],
  ["POST", `${RBAC}/clusterroles`, role],
  ["POST", `${APPS}/deployments`, deployment],
  ["PATCH", `${APPS}/deployments/d/scale`, { spec: { replicas: 3 } }, MERGE],
  ["GET", `${APPS}/deployments/d`],
];

workerTest("responses equal those of a server without workers", (api) =>
  withApi(async (plain) => {
    for (const one of [api, plain]) await define(one);
    for (const step of STEPS) {
      const isOnThread = !["GET", "DELETE"].includes(step[0]) && !step[1].endsWith("/binding");
      const name = `${step[0]} ${step[1]} ${JSON.stringify(step[2])}`;
      const before = await completed(api);
      const [actual, expected] = [await api.ask(...step), await plain.ask(...step)];
      assert.deepEqual(comparable(actual), comparable(expected), name);
      assert.equal(await completed(api) - before, Number(isOnThread), `${name}: ${actual.text}`);
    }
  }));

workerTest("components see the stored object, frozen and with a shared spec", async (api) => {
  const client = createInProcessClient({ port: api.server.port, user: ADMIN });
  const read = (name: string) => client.get(pods, { namespace: "default", name });
  for (const name of ["a", "b"]) await api.ask("POST", `${PODS}?fieldManager=m`, podNamed(name));
  const patch = { status: { message: "x" } };
  const { json } = await api.ask("PATCH", `${PODS}/b/status`, patch, MERGE);
  const [a, b] = [await read("a"), await read("b")];
  assert.deepEqual(b, json);
  assert(a.spec === b.spec && Object.isFrozen(b.status));
});

workerTest("admission on a worker sees each change before the write", async (api) => {
  const cpuOf = async (name: string) => {
    const before = await completed(api);
    const { json } = await api.ask("POST", PODS, podNamed(name));
    assert.equal(await completed(api), before + 1);
    return json.spec.containers[0].resources.limits?.cpu;
  };
  const range = (cpu: string) => ({
    metadata: { name: "r" },
    spec: { limits: [{ type: "Container", default: { cpu } }] },
  });
  await api.ask("POST", `${SPACE}/limitranges`, range("1"));
  assert.equal(await cpuOf("a"), "1");
  await api.ask("PUT", `${SPACE}/limitranges/r`, range("2"));
  assert.equal(await cpuOf("b"), "2");
  await api.ask("DELETE", `${SPACE}/limitranges/r`);
  assert.equal(await cpuOf("c"), undefined);
});

workerTest("each worker sees an acknowledged change in its next write", async (api) => {
  for (let round = 0; round < 20; round++) {
    const enforce = round % 2 === 0 ? "restricted" : "privileged";
    const labels = { "pod-security.kubernetes.io/enforce": enforce };
    await api.ask("PATCH", SPACE, { metadata: { labels } }, MERGE);
    const created = [0, 1, 2, 3].map((i) => api.ask("POST", PODS, podNamed(`p-${round}-${i}`)));
    for (const { status } of await Promise.all(created)) {
      assert.equal(status, enforce === "restricted" ? 403 : 201);
    }
  }
});

workerTest("a worker requests the large objects that admission reads", async (api) => {
  const { json: namespace } = await api.ask("GET", SPACE);
  const annotations = { note: "x".repeat(100_000) };
  const metadata = {
    ...namespace.metadata,
    annotations,
    deletionTimestamp: "2026-01-02T03:04:05Z",
  };
  await storeObject(api, "namespaces/default", { ...namespace, metadata });
  assert.match((await api.ask("POST", PODS, podNamed("late"))).text, /being terminated/);
});

workerTest("Services that workers create simultaneously get different addresses", async (api) => {
  const names = Array.from({ length: 60 }, (_, i) => `s${i}`);
  const spec = { type: "NodePort", ports: [{ port: 80 }] };
  const created = await Promise.all(
    names.map((name) => api.ask("POST", `${SPACE}/services`, { metadata: { name }, spec })),
  );
  assert.equal(new Set(created.map(({ json }) => json.spec.clusterIP)).size, names.length);
  assert.equal(new Set(created.map(({ json }) => json.spec.ports[0].nodePort)).size, names.length);
});

workerTest("a user can't grant more than the user has", async (api) => {
  const rules = [{ verbs: ["create"], apiGroups: ["*"], resources: ["clusterroles"] }];
  await api.ask("POST", `${RBAC}/clusterroles`, { metadata: { name: "maker" }, rules });
  await api.ask("POST", `${RBAC}/clusterrolebindings`, {
    metadata: { name: "maker" },
    roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "ClusterRole", name: "maker" },
    subjects: [{ kind: "User", name: "u" }],
  });
  const as = { user: { name: "u", groups: [] } };
  const own = await api.ask("POST", `${RBAC}/clusterroles`, { metadata: { name: "o" }, rules }, as);
  assert.equal(own.status, 201);
  assert.match(
    (await api.ask("POST", `${RBAC}/clusterroles`, role, as)).text,
    /not currently held/,
  );
});

workerTest("simultaneous patches of one object are all stored", async (api) => {
  await api.ask("POST", MAPS, map("m", {}));
  const keys = Array.from({ length: 40 }, (_, i) => `k${i}`);
  await Promise.all(
    keys.map((key) => api.ask("PATCH", `${MAPS}/m`, { data: { [key]: "" } }, MERGE)),
  );
  const { json } = await api.ask("GET", `${MAPS}/m`);
  assert.deepEqual(Object.keys(json.data).sort(), keys.sort());
});

workerTest("a quota is enforced and charged", async (api) => {
  const hard = { "count/configmaps": "1" };
  const quota = { metadata: { name: "q" }, spec: { hard } };
  await api.ask("POST", `${SPACE}/resourcequotas`, quota);
  const status = { hard, used: { "count/configmaps": "0" } };
  await api.ask("PATCH", `${SPACE}/resourcequotas/q/status`, { status }, MERGE);
  assert.equal((await api.ask("POST", MAPS, map("a", {}))).status, 201);
  assert.equal((await api.ask("POST", MAPS, map("b", {}))).status, 403);
});

workerTest("a policy that ignores failures still gets the authorizer's decision", async (api) => {
  const rule = { apiGroups: [""], apiVersions: ["v1"], operations: ["CREATE"] };
  const expression = "object.metadata.name.startsWith('ok') || " +
    "!authorizer.path('/healthz').check('get').allowed()";
  await api.ask("POST", `${ADMISSION}/validatingadmissionpolicies`, {
    metadata: { name: "p" },
    spec: {
      failurePolicy: "Ignore",
      matchConstraints: { resourceRules: [{ ...rule, resources: ["configmaps"] }] },
      validations: [{ expression }],
    },
  });
  await api.ask("POST", `${ADMISSION}/validatingadmissionpolicybindings`, {
    metadata: { name: "p" },
    spec: { policyName: "p", validationActions: ["Deny"] },
  });
  assert.equal((await api.ask("POST", MAPS, map("ok", {}))).status, 201);
  assert.equal((await api.ask("POST", MAPS, map("denied", {}))).status, 422);
});

workerTest("a worker validates with the current schema of a custom resource", async (api) => {
  const { json: crd } = await define(api);
  const { spec } = definition(({ versions: [{ schema }] }) => {
    schema.openAPIV3Schema = structuredClone(schema.openAPIV3Schema);
    schema.openAPIV3Schema.properties.spec.properties.size.enum = ["small"];
  });
  const url = `/apis/apiextensions.k8s.io/v1/customresourcedefinitions/${crd.metadata.name}`;
  assert.equal((await api.ask("PUT", url, { ...crd, spec })).status, 200);
  assert.equal((await api.ask("POST", WIDGETS, widget({ size: "large" }))).status, 422);
  assert.equal((await api.ask("POST", WIDGETS, widget({ size: "small" }))).status, 201);
});

workerTest("a worker converts a custom object to its storage version", async (api) => {
  const addVersion = ({ versions }: Json) =>
    versions.push({ ...versions[0], name: "v2", storage: false });
  await define(api, definition(addVersion));
  const path = WIDGETS.replace("/v1/", "/v2/");
  const inV2 = (name: string) => ({
    ...widget({ size: "large" }, name),
    apiVersion: "example.com/v2",
  });
  await api.ask("POST", path, inV2("w-0"));
  const before = await completed(api);
  const patched = await api.ask("PATCH", `${path}/w-0`, { spec: { replicas: 5 } }, MERGE);
  assert.equal(await completed(api), before + 1);
  assert.equal(patched.json.apiVersion, "example.com/v2");
  const { json } = await api.ask("GET", `${WIDGETS}/w-0`);
  assert.deepEqual([json.apiVersion, json.spec.replicas], ["example.com/v1", 5]);
});

workerTest("a worker that hangs is replaced, and its writes end with an error", async (api) => {
  await api.ask("POST", MAPS, map("before", {}));
  const pending = api.ask("POST", MAPS, map("during", {}));
  // The worker can't respond before the next turn of the event loop.
  for (let turn = 0; turn < 50; turn++) await Promise.resolve();
  api.clock.advance(30_000);
  assert.equal((await pending).status, 504);
  assert.equal(await metric(api, 'thread_writes_total{result="failed"}'), 1);
  assert.equal(await metric(api, "write_threads"), 2);
  assert.equal((await api.ask("GET", `${MAPS}/before`)).status, 200);
  assert.equal((await api.ask("POST", MAPS, map("after", {}))).status, 201);
});

Deno.test("a worker starts while the main thread is busy with writes, and ends when idle", () =>
  withApi(async (api) => {
    let count = 0;
    const create = () => api.ask("POST", MAPS, map(`m${count++}`, {}));
    await until(async () => {
      await Promise.all(Array.from({ length: 200 }, create));
      return await completed(api) > 0;
    }, 0);
    const { json } = await api.ask("GET", MAPS);
    assert.equal(json.items.length, count);
    api.clock.advance(31_000);
    assert.equal(await metric(api, "write_threads"), 0);
    // A test beside others gets only a small part of a core.
  }, { threads: { socketThreads: 0, writeThreads: 1, busyShare: 0.01 } }));

Deno.test("writes one after another start no worker", () =>
  withApi(async (api) => {
    for (let i = 0; i < 600; i++) await api.ask("POST", MAPS, map(`m${i}`, {}));
    assert.equal(await metric(api, "write_threads"), 0);
  }, { threads: { socketThreads: 0, writeThreads: 1 } }));

Deno.test("a server whose admission counts requests has no workers", () =>
  withApi(async (api) => assert(Number.isNaN(await metric(api, "write_threads"))), {
    threads: ALWAYS,
    enabledAdmission: ["EventRateLimit"],
    admission: {
      ...DEFAULT_ADMISSION,
      eventLimits: [{ type: "Server", qps: 1, burst: 1, cacheSize: 1 }],
    },
  }));
