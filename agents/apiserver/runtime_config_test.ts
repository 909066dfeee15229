/** Tests of `--runtime-config`: the served APIs, and requests to disabled ones. */
import assert from "node:assert/strict";
import { jobs } from "../api/resources.ts";
import { ADMIN, apiTest } from "../../tests/fakes/api_server.ts";
import { type ApiSwitch, planServed, switchProblem } from "./runtime_config.ts";

const served = (text: string, version: string) => {
  const switches = text.split(",").filter(Boolean).map((one): ApiSwitch => {
    const [name, value] = one.split("=");
    return [name, value === "true"];
  });
  const names = planServed(switches).on.map((one) => `${one.group}/${one.version}/${one.plural}`);
  return names.filter((name) => name.startsWith(`${version}/`)).length;
};

Deno.test("runtime-config: a more specific setting takes precedence", () => {
  const all = (version: string) => served("", version);
  const table: readonly (readonly [config: string, version: string, count: number])[] = [
    ["", "batch/v1", 2],
    ["batch/v1=false", "batch/v1", 0],
    ["batch/v1=false", "apps/v1", all("apps/v1")],
    ["batch/v1/jobs=false", "batch/v1", 1],
    ["api/all=false", "batch/v1", 0],
    ["batch/v1=true,api/all=false", "batch/v1", 2],
    ["api/alpha=true,api/all=false", "scheduling.k8s.io/v1alpha2", 2],
    ["api/alpha=false", "scheduling.k8s.io/v1alpha2", 0],
    ["api/beta=false", "scheduling.k8s.io/v1alpha2", 2],
    ["api/all=false", "/v1", all("/v1")],
    ["batch/v1=false,batch/v1=true", "batch/v1", 2],
  ];
  for (const [config, version, count] of table) {
    assert.equal(served(config, version), count, `${config}: ${version}`);
  }
});

Deno.test("runtime-config: the error for an unknown API names the available versions", () => {
  for (const name of ["api/beta", "v1", "batch/v1", "batch/v1/jobs"]) {
    assert.equal(switchProblem([name, true]), null, name);
  }
  assert.match(switchProblem(["batch/v1beta1", true])!, /which has batch\/v1$/);
  for (const name of ["", "batch", "apps/v1/jobs", "example.com/v1"]) {
    assert.match(switchProblem([name, true])!, /is not an API of this server/, name);
  }
  assert.match(switchProblem(["v1", false])!, /the core API is required/);
});

apiTest("runtime-config: a disabled API has no path, document or APIService", async (api) => {
  const absent = [
    "/apis/batch/v1/namespaces/default/jobs",
    "/apis/batch/v1",
    "/openapi/v3/apis/batch/v1",
    "/apis/apiregistration.k8s.io/v1/apiservices/v1.batch",
  ];
  for (const path of absent) assert.equal((await api.ask("GET", path)).status, 404, path);
  const groups: { name: string }[] = (await api.ask("GET", "/apis")).json.groups;
  assert.ok(groups.every(({ name }) => name !== "batch"));
  const target = { subresource: "", namespace: "default", name: "", user: ADMIN };
  const call = { ...target, resource: jobs, verb: "list", options: {} } as const;
  await assert.rejects(api.server.port.call(call), { name: "ApiError" });
}, { runtimeConfig: [["batch/v1", false]] });

const MIGRATIONS = "/apis/storagemigration.k8s.io/v1beta1/storageversionmigrations";

apiTest("runtime-config: an API that is disabled by default returns 404", async (api) => {
  assert.equal((await api.ask("GET", MIGRATIONS)).status, 404);
});

apiTest("runtime-config: an enabled API has discovery, OpenAPI, writes and reads", async (api) => {
  const migration = {
    kind: "StorageVersionMigration",
    metadata: { name: "again" },
    spec: { resource: { resource: "secrets" } },
  };
  const created = await api.ask("POST", MIGRATIONS, migration);
  assert.equal(created.status, 201, created.text);
  assert.equal((await api.ask("GET", `${MIGRATIONS}/again`)).json.spec.resource.group, "");
  const path = "/apis/storagemigration.k8s.io/v1beta1";
  const { resources } = (await api.ask("GET", path)).json;
  assert.deepEqual(resources.map(({ name }: { name: string }) => name), [
    "storageversionmigrations",
    "storageversionmigrations/status",
  ]);
  assert.ok((await api.ask("GET", `/openapi/v3${path}`)).text.includes("StorageVersionMigration"));
}, { runtimeConfig: [["storagemigration.k8s.io/v1beta1", true]] });

const ADMISSION = "/apis/admissionregistration.k8s.io";

apiTest(
  "runtime-config: mutating policies of v1beta1 are checked, stored as v1, and applied",
  async (api) => {
    const policyWith = (expression: string) => ({
      kind: "MutatingAdmissionPolicy",
      metadata: { name: "label" },
      spec: {
        matchConstraints: {
          resourceRules: [
            {
              apiGroups: [""],
              apiVersions: ["v1"],
              operations: ["CREATE"],
              resources: ["configmaps"],
            },
          ],
        },
        reinvocationPolicy: "Never",
        mutations: [{ patchType: "ApplyConfiguration", applyConfiguration: { expression } }],
      },
    });
    const policies = `${ADMISSION}/v1beta1/mutatingadmissionpolicies`;
    const invalid = await api.ask("POST", policies, policyWith("Object{"));
    assert.equal(invalid.status, 422, invalid.text);
    const created = await api.ask("POST", policies, policyWith(`Object{data: {"by": "policy"}}`));
    assert.equal(created.json.apiVersion, "admissionregistration.k8s.io/v1beta1", created.text);
    const stored = await api.ask("GET", `${ADMISSION}/v1/mutatingadmissionpolicies/label`);
    assert.equal(stored.json.apiVersion, "admissionregistration.k8s.io/v1");
    assert.deepEqual(stored.json.spec, created.json.spec);
    const bound = await api.ask("POST", `${ADMISSION}/v1beta1/mutatingadmissionpolicybindings`, {
      kind: "MutatingAdmissionPolicyBinding",
      metadata: { name: "label" },
      spec: { policyName: "label" },
    });
    assert.equal(bound.status, 201, bound.text);
    const map = await api.ask("POST", "/api/v1/namespaces/default/configmaps", {
      metadata: { name: "a" },
    });
    assert.deepEqual(map.json.data, { by: "policy" });
    assert.match(
      (await api.ask("GET", `/openapi/v3${ADMISSION}/v1beta1`)).text,
      /v1beta1.Mutation"/,
    );
  },
  { runtimeConfig: [["admissionregistration.k8s.io/v1beta1", true]] },
);
