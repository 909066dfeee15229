/** Writes on a thread have the results of writes on the main thread. */
import assert from "node:assert/strict";
import fc from "fast-check";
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
import { deepFreeze } from "../../api/json_values.ts";
import type { KubeObject } from "../../api/meta.ts";
import { pods } from "../../api/resources.ts";
import { createInProcessClient } from "../../client/in_process.ts";
import { DEFAULT_ADMISSION } from "../admission/settings.ts";
import { SharedSpecs } from "../cache/shared_specs.ts";
import { formatPrepared, parsePrepared } from "./prepared.ts";

const SPACE = "/api/v1/namespaces/default";
const [PODS, MAPS] = [`${SPACE}/pods`, `${SPACE}/configmaps`];
const ADMISSION = "/apis/admissionregistration.k8s.io/v1";
const ALWAYS = { socketThreads: 0, writeThreads: 1, busy: { simultaneous: 1, perSecond: 1 } };

type Step = readonly [method: string, url: string, body?: unknown, options?: AskOptions];

const typed = (type: string) => ({ headers: { "content-type": `application/${type}` } });
const MERGE = typed("merge-patch+json");

async function metric(api: FakeApi, name: string): Promise<number> {
  const { text } = await api.ask("GET", "/metrics");
  const line = text.split("\n").find((one) => one.startsWith(`balsa_apiserver_${name} `));
  return line === undefined ? NaN : Number(line.split(" ")[1]);
}

const completed = (api: FakeApi) => metric(api, 'thread_writes_total{result="completed"}');

/** Repeats a request until a thread has the copies for it, and completes it. */
async function warmUp(api: FakeApi, stepOf: (turn: number) => Step): Promise<void> {
  const before = await completed(api);
  let turn = 0;
  await until(async () => {
    const { status, text } = await api.ask(...stepOf(turn++));
    assert(status < 300, text);
    return await completed(api) > before;
  }, 20);
}

const warmPods = (api: FakeApi) =>
  warmUp(api, () => ["POST", PODS, { ...podNamed(""), metadata: { generateName: "warm-" } }]);

function threadTest(name: string, run: (api: FakeApi) => Promise<void>): void {
  Deno.test(name, () => withApi((api) => warmPods(api).then(() => run(api)), { threads: ALWAYS }));
}

/** Without the values that depend on random numbers and on earlier writes. */
function comparable({ status, text, response }: TestResponse) {
  const plain = text.replace(/"(uid|resourceVersion)": ?"[^"]*"/g, '"$1":""');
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

/** Each with whether a thread completes it. */
const STEPS: readonly (readonly [boolean, ...Step])[] = [
  [true, "POST", `${PODS}?fieldManager=m`, podNamed("a", { app: "web" })],
  [true, "POST", PODS, { ...podNamed("b"), unknown: 1 }],
  [false, "POST", PODS, podNamed("a")],
  [false, "POST", PODS, podNamed("Not valid")],
  [false, "POST", `${PODS}?fieldValidation=Strict`, { ...podNamed("c"), unknown: 1 }],
  [false, "POST", `${PODS}?dryRun=All`, podNamed("c")],
  [false, "POST", "/api/v1/namespaces/missing/pods", podNamed("c")],
  [false, "POST", PODS, podNamed("c"), { headers: { accept: "text/plain" } }],
  [false, "GET", `${PODS}/c`],
  [true, "PATCH", `${PODS}/a/status`, { status: { message: "ü \n 😀" } }, MERGE],
  [true, "PATCH", `${PODS}/a/status`, { status: { message: "ü \n 😀" } }, MERGE],
  [false, "POST", `${PODS}/a/binding`, { metadata: { name: "a" }, target: { name: "n" } }],
  [true, "PATCH", `${PODS}/a/status`, { status: { phase: "Running" } }, asNode],
  [false, "PATCH", `${PODS}/b/status`, { status: { phase: "Running" } }, asNode],
  [true, "PATCH", `${PODS}/a`, { metadata: { finalizers: ["a.example/f"] } }, MERGE],
  [false, "PATCH", `${PODS}/a`, { metadata: { resourceVersion: "1" } }, MERGE],
  [false, "DELETE", `${PODS}/a?gracePeriodSeconds=0`],
  [false, "PATCH", `${PODS}/a`, { metadata: { finalizers: null } }, MERGE],
  [false, "GET", `${PODS}/a`],
  [true, "POST", MAPS, "metadata: {name: m}\ndata: {__proto__: a}", typed("yaml")],
  [true, "PUT", `${MAPS}/m?pretty=true`, map("m", { b: "2" })],
  [
    true,
    "PATCH",
    `${MAPS}/m`,
    [{ op: "add", path: "/data/c", value: "" }],
    typed("json-patch+json"),
  ],
  [true, "PATCH", `${MAPS}/m?fieldManager=m`, map("m", { d: "4" }), typed("apply-patch+yaml")],
  [false, "PATCH", `${MAPS}/m?fieldManager=o`, map("m", { d: "5" }), typed("apply-patch+yaml")],
  [false, "PATCH", `${MAPS}/z?fieldManager=m`, map("z", {}), typed("apply-patch+yaml")],
  [true, "POST", LEASES, lease],
  [true, "PATCH", `${LEASES}/l`, { spec: { holderIdentity: "b" } }, MERGE],
  [true, "POST", `${SPACE}/events`, event],
  [true, "PATCH", `${SPACE}/events/e`, { count: 2 }, MERGE],
  [true, "POST", "/api/v1/nodes", { metadata: { name: "n" } }],
  [true, "POST", WIDGETS, widget({ size: "small", locked: "a", pruned: 1 })],
  [true, "PATCH", `${WIDGETS}/w/status`, { status: { replicas: 1 } }, MERGE],
  [true, "PATCH", `${WIDGETS}/w`, { spec: { replicas: 2 } }, MERGE],
  [false, "PATCH", `${WIDGETS}/w`, { spec: { locked: "b" } }, MERGE],
  [false, "GET", `${WIDGETS}/w?pretty=true`],
];

threadTest("responses equal those of a server without threads", (api) =>
  withApi(async (plain) => {
    for (const one of [api, plain]) await define(one);
    await warmUp(api, (turn) => ["POST", WIDGETS, widget({ size: "large" }, `warm-${turn}`)]);
    for (const [isOnThread, ...step] of STEPS) {
      const name = `${step[0]} ${step[1]} ${JSON.stringify(step[2])}`;
      const before = await completed(api);
      const [actual, expected] = [await api.ask(...step), await plain.ask(...step)];
      assert.deepEqual(comparable(actual), comparable(expected), name);
      assert.equal(await completed(api) - before, Number(isOnThread), `${name}: ${actual.text}`);
    }
  }));

threadTest("components see the stored object, frozen and with a shared spec", async (api) => {
  const client = createInProcessClient({ port: api.server.port, user: ADMIN });
  const read = (name: string) => client.get(pods, { namespace: "default", name });
  for (const name of ["a", "b"]) await api.ask("POST", `${PODS}?fieldManager=m`, podNamed(name));
  const patch = { status: { message: "x" } };
  const { json } = await api.ask("PATCH", `${PODS}/b/status`, patch, MERGE);
  const [a, b] = [await read("a"), await read("b")];
  assert.deepEqual(b, json);
  assert(a.spec === b.spec && Object.isFrozen(b.status));
});

threadTest("admission on a thread sees each change before the write", async (api) => {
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

threadTest("a write is admitted again if its namespace changes meanwhile", async (api) => {
  const { json: namespace } = await api.ask("GET", SPACE);
  const metadata = { ...namespace.metadata, deletionTimestamp: "2026-01-02T03:04:05Z" };
  const created = api.ask("POST", PODS, podNamed("late"));
  // Applied before the thread can respond, which takes a turn of the event loop.
  await storeObject(api, "namespaces/default", { ...namespace, metadata });
  assert.equal((await created).status, 403);
  assert.equal((await api.ask("GET", `${PODS}/late`)).status, 404);
});

threadTest("simultaneous patches of one object are all stored", async (api) => {
  await api.ask("POST", MAPS, map("m", {}));
  const keys = Array.from({ length: 40 }, (_, i) => `k${i}`);
  await Promise.all(
    keys.map((key) => api.ask("PATCH", `${MAPS}/m`, { data: { [key]: "" } }, MERGE)),
  );
  const { json } = await api.ask("GET", `${MAPS}/m`);
  assert.deepEqual(Object.keys(json.data).sort(), keys.sort());
});

threadTest("a quota is enforced and charged", async (api) => {
  const hard = { "count/configmaps": "1" };
  const quota = { metadata: { name: "q" }, spec: { hard } };
  await api.ask("POST", `${SPACE}/resourcequotas`, quota);
  const status = { hard, used: { "count/configmaps": "0" } };
  await api.ask("PATCH", `${SPACE}/resourcequotas/q/status`, { status }, MERGE);
  assert.equal((await api.ask("POST", MAPS, map("a", {}))).status, 201);
  assert.equal((await api.ask("POST", MAPS, map("b", {}))).status, 403);
});

threadTest("a policy that ignores failures still gets the authorizer's decision", async (api) => {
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
  await warmUp(api, (turn) => ["POST", MAPS, map(`ok-${turn}`, {})]);
  assert.equal((await api.ask("POST", MAPS, map("denied", {}))).status, 422);
});

threadTest("a thread validates with the current schema of a custom resource", async (api) => {
  const { json: crd } = await define(api);
  await warmUp(api, (turn) => ["POST", WIDGETS, widget({ size: "large" }, `warm-${turn}`)]);
  const { spec } = definition(({ versions: [{ schema }] }) => {
    schema.openAPIV3Schema = structuredClone(schema.openAPIV3Schema);
    schema.openAPIV3Schema.properties.spec.properties.size.enum = ["small"];
  });
  const url = `/apis/apiextensions.k8s.io/v1/customresourcedefinitions/${crd.metadata.name}`;
  assert.equal((await api.ask("PUT", url, { ...crd, spec })).status, 200);
  assert.equal((await api.ask("POST", WIDGETS, widget({ size: "large" }))).status, 422);
  await warmUp(api, (turn) => ["POST", WIDGETS, widget({ size: "small" }, `small-${turn}`)]);
});

threadTest("a thread converts a custom object to its storage version", async (api) => {
  const addVersion = ({ versions }: Json) =>
    versions.push({ ...versions[0], name: "v2", storage: false });
  await define(api, definition(addVersion));
  const path = WIDGETS.replace("/v1/", "/v2/");
  const inV2 = (name: string) => ({
    ...widget({ size: "large" }, name),
    apiVersion: "example.com/v2",
  });
  await warmUp(api, (turn) => ["POST", path, inV2(`w-${turn}`)]);
  const before = await completed(api);
  const patched = await api.ask("PATCH", `${path}/w-0`, { spec: { replicas: 5 } }, MERGE);
  assert.equal(await completed(api), before + 1);
  assert.equal(patched.json.apiVersion, "example.com/v2");
  const { json } = await api.ask("GET", `${WIDGETS}/w-0`);
  assert.deepEqual([json.apiVersion, json.spec.replicas], ["example.com/v1", 5]);
});

threadTest("an idle thread ends, and another one starts under load", async (api) => {
  api.clock.advance(60_000);
  assert.equal(await metric(api, "write_threads"), 0);
  await warmPods(api);
});

Deno.test("writes one after another start no thread", () =>
  withApi(async (api) => {
    for (let i = 0; i < 600; i++) await api.ask("POST", MAPS, map(`m${i}`, {}));
    assert.equal(await metric(api, "write_threads"), 0);
  }, { threads: { socketThreads: 0, writeThreads: 1 } }));

Deno.test("a server whose admission counts requests has no write threads", () =>
  withApi(async (api) => assert(Number.isNaN(await metric(api, "write_threads"))), {
    threads: ALWAYS,
    enabledAdmission: ["EventRateLimit"],
    admission: {
      ...DEFAULT_ADMISSION,
      eventLimits: [{ type: "Server", qps: 1, burst: 1, cacheSize: 1 }],
    },
  }));

Deno.test("a draft arrives at the main thread unchanged, whichever parts are shared", () => {
  const object = fc.dictionary(fc.string(), fc.jsonValue({ maxDepth: 2 }));
  const entry = fc.record({ manager: fc.string(), fieldsV1: object }, { requiredKeys: [] });
  const metadata = fc.record({ name: fc.string(), managedFields: fc.array(entry) }, {
    requiredKeys: [],
  });
  const drafts = fc.record({ metadata, spec: object, status: object, data: object });
  const check = (sent: object, keeps: string[], isValid: boolean) => {
    const draft: KubeObject = JSON.parse(JSON.stringify(sent));
    const old = deepFreeze({
      metadata: {},
      ...Object.fromEntries(keeps.map((k) => [k, draft[k]])),
    });
    if (isValid) new SharedSpecs().add(JSON.stringify(draft.spec), draft.spec);
    const text = formatPrepared({ key: "k", layout: null, draft, warnings: [], read: [] }, old);
    const parsed = parsePrepared(text, old, new SharedSpecs()).draft;
    assert.equal(JSON.stringify(parsed), JSON.stringify(draft));
    for (const field of keeps) assert(parsed[field] === draft[field]);
  };
  fc.assert(fc.property(drafts, fc.subarray(["spec", "status"]), fc.boolean(), check));
});
