/** Tests of invalid requests, and of the exact Status that each gets. */
import assert from "node:assert/strict";
import { namespaces } from "../../api/resources.ts";
import { createInProcessClient } from "../../client/in_process.ts";
import { podNamed, startRealApi } from "../../../tests/fakes/api_server.ts";
import type { AskOptions } from "../../../tests/fakes/api_server.ts";

const PODS = "/api/v1/namespaces/default/pods";
const MAPS = "/api/v1/namespaces/default/configmaps";

interface Case {
  readonly name: string;
  readonly method: string;
  readonly url: string;
  readonly body?: unknown;
  readonly options?: AskOptions;
  readonly code: number;
  readonly reason: string;
  readonly message: string | RegExp;
}

const yaml = { headers: { "content-type": "application/yaml" } };
const protobuf = { headers: { "content-type": "application/vnd.kubernetes.protobuf" } };
const map = (parts: Record<string, unknown>) => ({
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { name: "a" },
  ...parts,
});

const CASES: readonly Case[] = [
  {
    name: "a timeout that is not a duration, and would make an ambiguous pattern backtrack",
    method: "GET",
    url: `/version?timeout=${"111s".repeat(40)}x`,
    code: 400,
    reason: "BadRequest",
    message: /^invalid timeout specified in the request URL - "111s/,
  },
  {
    name: "an unknown field under Strict",
    method: "POST",
    url: `${MAPS}?fieldValidation=Strict`,
    body: map({ dta: {} }),
    code: 400,
    reason: "BadRequest",
    message: 'ConfigMap in version "v1" cannot be handled as a ConfigMap: ' +
      'strict decoding error: unknown field "dta"',
  },
  {
    name: "a duplicate field under Strict",
    method: "POST",
    url: `${MAPS}?fieldValidation=Strict`,
    body: '{"metadata":{"name":"a"},"dta":{},"data":{"a":"b"},"data":{"a":"c"}}',
    code: 400,
    reason: "BadRequest",
    message: /strict decoding error: unknown field "dta", duplicate field "data"$/,
  },
  {
    name: "a wrong type",
    method: "POST",
    url: PODS,
    body: { metadata: { name: "p" }, spec: { containers: "none" } },
    code: 400,
    reason: "BadRequest",
    message: /^Pod in version "v1" cannot be handled as a Pod: json: cannot unmarshal string/,
  },
  {
    name: "a name that is not a DNS subdomain",
    method: "POST",
    url: MAPS,
    body: map({ metadata: { name: "Bad_Name" } }),
    code: 422,
    reason: "Invalid",
    message: /^ConfigMap "Bad_Name" is invalid: metadata.name: Invalid value: "Bad_Name": a lower/,
  },
  {
    name: "a missing name",
    method: "POST",
    url: MAPS,
    body: map({ metadata: {} }),
    code: 422,
    reason: "Invalid",
    message: 'ConfigMap "" is invalid: metadata.name: Required value: ' +
      "name or generateName is required",
  },
  {
    name: "a body beyond the limit",
    method: "POST",
    url: MAPS,
    body: "x".repeat(3 * 1024 * 1024 + 1),
    code: 413,
    reason: "RequestEntityTooLarge",
    message: "Request entity too large: limit is 3145728",
  },
  {
    name: "a body that is not JSON",
    method: "POST",
    url: MAPS,
    body: "{",
    code: 400,
    reason: "BadRequest",
    message: /json parse error/,
  },
  {
    name: "a body that is not an object",
    method: "POST",
    url: MAPS,
    body: "[]",
    code: 400,
    reason: "BadRequest",
    message: /cannot unmarshal array/,
  },
  {
    name: "a body that is not YAML",
    method: "POST",
    url: MAPS,
    body: "a: [",
    options: yaml,
    code: 400,
    reason: "BadRequest",
    message: /^error converting YAML to JSON/,
  },
  {
    name: "a body that is not protobuf",
    method: "POST",
    url: MAPS,
    body: new Uint8Array([1, 2, 3]),
    options: protobuf,
    code: 400,
    reason: "BadRequest",
    message: /expected prefix \[107 56 115 0\]/,
  },
  {
    name: "a truncated protobuf",
    method: "POST",
    url: MAPS,
    body: new Uint8Array([0x6b, 0x38, 0x73, 0, 0x0a, 0x7f, 1]),
    options: protobuf,
    code: 400,
    reason: "BadRequest",
    message: /./,
  },
  {
    name: "an unsupported media type of the body",
    method: "POST",
    url: MAPS,
    body: "<a/>",
    options: { headers: { "content-type": "text/xml" } },
    code: 415,
    reason: "UnsupportedMediaType",
    message: /application\/json, application\/yaml, application\/vnd.kubernetes.protobuf/,
  },
  {
    name: "an unsupported media type of the response",
    method: "GET",
    url: MAPS,
    options: { headers: { accept: "application/xml" } },
    code: 406,
    reason: "NotAcceptable",
    message: /only the following media types are accepted: application\/json/,
  },
  {
    name: "a kind that differs from the path's",
    method: "POST",
    url: MAPS,
    body: podNamed("p"),
    code: 400,
    reason: "BadRequest",
    message: /^Pod in version "v1" cannot be handled as a ConfigMap/,
  },
  {
    name: "a namespace that differs from the path's",
    method: "POST",
    url: MAPS,
    body: map({ metadata: { name: "a", namespace: "other" } }),
    code: 400,
    reason: "BadRequest",
    message:
      "the namespace of the provided object does not match the namespace sent on the request",
  },
  {
    name: "an unknown resource",
    method: "GET",
    url: "/api/v1/widgets",
    code: 404,
    reason: "NotFound",
    message: "the server could not find the requested resource",
  },
  {
    name: "a create across all namespaces",
    method: "POST",
    url: "/api/v1/pods",
    body: podNamed("p"),
    code: 405,
    reason: "MethodNotAllowed",
    message: "the server does not allow this method on the requested resource",
  },
  {
    name: "a name that would result in another storage key",
    method: "GET",
    url: `${MAPS}/a%2Fb`,
    code: 400,
    reason: "BadRequest",
    message: `Name parameter invalid: "a/b": may not contain '/'`,
  },
  {
    name: "a missing namespace",
    method: "GET",
    url: "/api/v1/namespaces//configmaps/a",
    code: 404,
    reason: "NotFound",
    message: "the server could not find the requested resource",
  },
  {
    name: "invalid options of a write",
    method: "POST",
    url: `${MAPS}?dryRun=some&fieldValidation=Loose`,
    body: map({}),
    code: 422,
    reason: "Invalid",
    message: 'CreateOptions.meta.k8s.io "" is invalid: [dryRun: Unsupported value: ["some"]: ' +
      'supported values: "All", fieldValidation: Unsupported value: "Loose": ' +
      'supported values: "", "Ignore", "Strict", "Warn"]',
  },
  {
    name: "a verb that the resource doesn't support",
    method: "POST",
    url: `${PODS}/p/status`,
    body: {},
    code: 405,
    reason: "MethodNotAllowed",
    message: /create is not supported on resources of kind "pods\/status"/,
  },
  {
    name: "an invalid label selector",
    method: "GET",
    url: `${PODS}?labelSelector=a%3D%3D%3Db`,
    code: 400,
    reason: "BadRequest",
    message: /unable to parse requirement|found/,
  },
  {
    name: "an unsupported field selector",
    method: "GET",
    url: `${MAPS}?fieldSelector=data.x%3D1`,
    code: 400,
    reason: "BadRequest",
    message: /data\.x/,
  },
  {
    name: "a user without permissions",
    method: "GET",
    url: PODS,
    options: { user: { name: "eve", groups: ["system:authenticated"] } },
    code: 403,
    reason: "Forbidden",
    message: 'pods is forbidden: User "eve" cannot list resource "pods" in API group "" ' +
      'in the namespace "default"',
  },
  {
    name: "nobody",
    method: "GET",
    url: "/api",
    options: { user: { name: "system:anonymous", groups: ["system:unauthenticated"] } },
    code: 403,
    reason: "Forbidden",
    message: 'forbidden: User "system:anonymous" cannot get path "/api"',
  },
];

for (const row of CASES) {
  Deno.test(`rejected request: ${row.name}`, async () => {
    const api = await startRealApi();
    const response = await api.ask(row.method, row.url, row.body, row.options);
    await api.close();
    assert.equal(response.status, row.code, response.text);
    assert.equal(response.json.kind, "Status");
    assert.equal(response.json.status, "Failure");
    assert.equal(response.json.code, row.code);
    assert.equal(response.json.reason, row.reason);
    if (typeof row.message === "string") assert.equal(response.json.message, row.message);
    else assert.match(response.json.message, row.message);
  });
}

Deno.test("unknown paths: text outside of API groups, a Status within them", async () => {
  const api = await startRealApi();
  const text = [
    "/nowhere",
    "/healthz/x",
    "/apis/none",
    "/apis/none/v1/namespaces/a/b",
  ];
  for (const path of text) {
    for (const method of ["GET", "POST"]) {
      const response = await api.ask(method, path);
      assert.deepEqual([response.status, response.text], [404, "404 page not found\n"], path);
      assert.equal(response.response.contentType, "text/plain; charset=utf-8");
    }
  }
  const underGroups = ["/api/v2", "/api/v2/pods", "/apis/apps/v9", "/apis/apps/v1/widgets"];
  for (const path of [...underGroups, "/version/x"]) {
    const response = await api.ask("GET", path);
    assert.deepEqual([response.status, response.json?.reason], [404, "NotFound"], path);
  }
  // Without permission, the response doesn't reveal whether the path exists.
  const user = { name: "system:anonymous", groups: ["system:unauthenticated"] };
  for (const path of ["/nowhere", "/apis/none/v1/things"]) {
    assert.equal((await api.ask("GET", path, undefined, { user })).status, 403, path);
  }
  await api.close();
});

Deno.test("authorization: a role in a namespace can allow reading the namespace itself", async () => {
  const api = await startRealApi();
  const roles = "/apis/rbac.authorization.k8s.io/v1/namespaces/default/rolebindings";
  const made = await api.ask("POST", roles, {
    metadata: { name: "viewers" },
    roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "ClusterRole", name: "view" },
    subjects: [{ apiGroup: "rbac.authorization.k8s.io", kind: "User", name: "ann" }],
  });
  assert.equal(made.status, 201);
  const user = { name: "ann", groups: [] };
  const statuses: [string, number][] = [
    ["default", 200],
    ["kube-system", 403],
    ["default/namespaces/kube-system", 404],
  ];
  for (const [name, status] of statuses) {
    const response = await api.ask("GET", `/api/v1/namespaces/${name}`, undefined, { user });
    assert.equal(response.status, status, response.text);
  }
  assert.equal((await api.ask("GET", "/api/v1/namespaces", undefined, { user })).status, 403);
  const client = createInProcessClient({ port: api.server.port, user });
  assert.equal((await client.get(namespaces, { name: "default" })).metadata.name, "default");
  await assert.rejects(client.get(namespaces, { name: "kube-system" }), { code: 403 });
  await api.close();
});

Deno.test("discovery: the format depends on the Accept header", async () => {
  const api = await startRealApi();
  const form = (v: string) =>
    `application/json;g=apidiscovery.k8s.io;v=${v};as=APIGroupDiscoveryList`;
  const cases = [
    [`${form("v2")},${form("v2beta1")},application/json`, "APIGroupDiscoveryList"],
    [form("v2").replaceAll(";", "; "), "APIGroupDiscoveryList"],
    // kubectl 1.27
    [`${form("v2beta1")},application/json`, "APIGroupList"],
    ["application/json", "APIGroupList"],
  ];
  for (const [accept, kind] of cases) {
    const response = await api.ask("GET", "/apis", undefined, { headers: { accept } });
    assert.equal(response.json.kind, kind, accept);
  }
  const { paths } = (await api.ask("GET", "/")).json;
  for (const path of ["/api/v1", "/apis/apps", "/apis/apps/v1", "/openapi/v3", "/readyz"]) {
    assert.ok(paths.includes(path), path);
  }
  assert.equal(new Set(paths).size, paths.length);
  await api.close();
});

Deno.test("methods: PUT and PATCH need an object's name, POST a collection", async () => {
  const api = await startRealApi();
  const requests = [["PUT", MAPS], ["PATCH", MAPS], ["POST", `${MAPS}/a`]];
  for (const [method, path] of requests) {
    assert.equal((await api.ask(method, path, map({}))).status, 405, `${method} ${path}`);
  }
  // An empty namespace in the path means all namespaces; some clients send it by default.
  assert.equal((await api.ask("GET", "/api/v1/namespaces//configmaps")).status, 200);
  await api.close();
});

Deno.test("fieldValidation Warn: an unknown field is dropped with a warning", async () => {
  const api = await startRealApi();
  const response = await api.ask("POST", MAPS, map({ dta: {} }));
  await api.close();
  assert.equal(response.status, 201);
  assert.equal(response.json.dta, undefined);
  assert.deepEqual(response.response.headers, ["warning", '299 - "unknown field \\"dta\\""']);
});

Deno.test("authorization: anonymous users can read health and version", async () => {
  const api = await startRealApi();
  const user = { name: "system:anonymous", groups: ["system:unauthenticated"] };
  for (const path of ["/healthz", "/livez", "/readyz?verbose", "/version"]) {
    assert.equal((await api.ask("GET", path, undefined, { user })).status, 200, path);
  }
  const version = await api.ask("GET", "/version");
  assert.match(version.json.gitVersion, /^v1\.37\./);
  await api.close();
});

Deno.test("discovery: lists each resource, in the plain and the aggregated format", async () => {
  const api = await startRealApi();
  const plain = await api.ask("GET", "/api/v1");
  const names = plain.json.resources.map((row: { name: string }) => row.name);
  assert(names.includes("pods") && names.includes("pods/status"));
  const accept = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList";
  const all = await api.ask("GET", "/apis", undefined, { headers: { accept } });
  assert.equal(all.json.kind, "APIGroupDiscoveryList");
  assert.equal(all.response.contentType, accept);
  const etag = all.response.headers[all.response.headers.indexOf("etag") + 1];
  const headers = { accept, "if-none-match": etag };
  assert.equal((await api.ask("GET", "/apis", undefined, { headers })).status, 304);
  await api.close();
});

Deno.test("tables: a list as Table has the requested rows", async () => {
  const api = await startRealApi();
  await api.ask("POST", MAPS, map({}));
  const headers = { accept: "application/json;as=Table;v=v1;g=meta.k8s.io,application/json" };
  const table = await api.ask("GET", MAPS, undefined, { headers });
  assert.equal(table.json.kind, "Table");
  assert.equal(table.json.rows[0].cells[0], "a");
  assert.equal(table.json.rows[0].object.kind, "PartialObjectMetadata");
  const none = await api.ask("GET", `${MAPS}?includeObject=None`, undefined, { headers });
  assert.equal(none.json.rows[0].object, undefined);
  await api.close();
});

Deno.test("impersonation: a cluster admin has only the permissions of the impersonated user", async () => {
  const api = await startRealApi();
  const headers = { "impersonate-user": "eve", "impersonate-group": "devs" };
  const review = "/apis/authentication.k8s.io/v1/selfsubjectreviews";
  const who = await api.ask("POST", review, {}, { headers });
  assert.deepEqual(who.json.status.userInfo, {
    username: "eve",
    groups: ["devs", "system:authenticated"],
  });
  assert.equal((await api.ask("GET", PODS, undefined, { headers })).status, 403);
  const user = { name: "mallory", groups: ["system:authenticated"] };
  const tried = await api.ask("POST", review, {}, { headers, user });
  assert.equal(
    tried.json.message,
    'users "eve" is forbidden: User "mallory" cannot impersonate resource "users" ' +
      'in API group "" at the cluster scope',
  );
  await api.close();
});

Deno.test("metrics: requests are counted with the names that Kubernetes dashboards use", async () => {
  const api = await startRealApi();
  await api.ask("POST", MAPS, map({}));
  await api.ask("POST", MAPS, map({}));
  await api.ask("GET", `${MAPS}/a`);
  await api.ask("GET", MAPS);
  await api.ask("GET", "/api/v1/nodes/none/nothing");
  const { text } = await api.ask("GET", "/metrics");
  const counted = (verb: string, scope: string, code: number, count = 1) =>
    `apiserver_request_total{verb="${verb}",dry_run="",group="",version="v1",` +
    `resource="configmaps",subresource="",scope="${scope}",component="apiserver",code="${code}"} ` +
    count;
  const lines = new Set(text.split("\n"));
  for (
    const line of [
      // The server has created extension-apiserver-authentication.
      counted("POST", "resource", 201, 2),
      counted("POST", "resource", 409),
      counted("GET", "resource", 200),
      counted("LIST", "namespace", 200),
      'apiserver_resource_objects{group="",resource="configmaps"} 2',
      'apiserver_storage_objects{resource="nodes"} 0',
    ]
  ) assert.ok(lines.has(line), `${line}\n\n${text}`);
  assert.match(text, /request_total\{verb="GET"[^}]*resource="nodes",subresource="other"/);
  assert.match(text, /duration_seconds_bucket\{verb="LIST"[^}]*"configmaps"[^}]*le="0.005"\} 1/);
  await api.close();
});

Deno.test("warnings: a deprecated resource is reported although the body can't be decoded", async () => {
  const api = await startRealApi();
  const path = "/api/v1/namespaces/default/endpoints";
  const response = await api.ask("POST", path, { metadata: { name: 5 } });
  assert.equal(response.status, 400, response.text);
  assert.match(response.response.headers.join("\n"), /v1 Endpoints is deprecated/);
  const unserved = await api.ask("GET", `${path}/x/status`);
  assert.equal(unserved.status, 404);
  assert.deepEqual(unserved.response.headers, [], "the path does not exist");
  await api.close();
});
