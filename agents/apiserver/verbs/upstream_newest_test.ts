/**
 * Tests of responses that the packaged kube-apiserver can't confirm. Expected: those of 1.37, to
 * which `tests/compare/cases/newest.yaml` sends such requests.
 */
import assert from "node:assert/strict";
import { apiTest, type RealApi } from "../../../tests/fakes/api_server.ts";

const MERGE = { headers: { "content-type": "application/merge-patch+json" } };
const APPLY = { headers: { "content-type": "application/apply-patch+yaml" } };
const TABLE = { headers: { accept: "application/json;as=Table;v=v1;g=meta.k8s.io" } };
const core = (plural: string) => `/api/v1/namespaces/default/${plural}`;
const template = { spec: { restartPolicy: "Never", containers: [{ name: "c", image: "x" }] } };

async function create(api: RealApi, path: string, object: object): Promise<void> {
  const { status, text } = await api.ask("POST", path, object);
  assert.equal(status, 201, text);
}

/** @returns the causes with which a merge patch is rejected, none if it succeeds */
async function causesOfPatch(api: RealApi, path: string, patch: object): Promise<string[]> {
  const { status, json, text } = await api.ask("PATCH", path, patch, MERGE);
  if (status === 200) return [];
  assert.equal(status, 422, text);
  const causes: { field: string; reason: string }[] = json.details.causes;
  return causes.map(({ field, reason }) => `${field} ${reason.replace("FieldValue", "")}`).sort();
}

apiTest("an apply creates an object that was saved with its resourceVersion", async (api) => {
  const metadata = { name: "saved", resourceVersion: "99999" };
  const saved = { apiVersion: "v1", kind: "ConfigMap", metadata };
  const apply = () => api.ask("PATCH", core("configmaps/saved?fieldManager=m"), saved, APPLY);
  const { status, json } = await apply();
  assert.equal(status, 201);
  assert.notEqual(json.metadata.resourceVersion, "99999");
  assert.equal((await apply()).status, 409);
});

apiTest("each version of Events has its own field selectors", async (api) => {
  const codeOf = async (root: string, field: string) =>
    (await api.ask("GET", `${root}/events?fieldSelector=${field}=a`)).status;
  for (const field of ["involvedObject.name", "source", "reportingComponent"]) {
    assert.equal(await codeOf("/api/v1", field), 200, field);
    assert.equal(await codeOf("/apis/events.k8s.io/v1", field), 400, field);
  }
  for (const field of ["regarding.name", "reportingController", "reason", "type"]) {
    assert.equal(await codeOf("/apis/events.k8s.io/v1", field), 200, field);
  }
});

apiTest("an Indexed Job can't be scaled beyond the length of host names", async (api) => {
  const jobs = "/apis/batch/v1/namespaces/default/jobs";
  const name = "j".repeat(60);
  const sized = (size: number) => ({ completions: size, parallelism: size });
  const spec = { completionMode: "Indexed", template, ...sized(2) };
  await create(api, jobs, { metadata: { name }, spec });
  const scale = (size: number) => causesOfPatch(api, `${jobs}/${name}`, { spec: sized(size) });
  assert.deepEqual(await scale(100), []);
  assert.deepEqual(await scale(101), ["metadata.name Invalid"]);
});

apiTest("a list of StorageClasses marks only the default that claims get", async (api) => {
  const classes = "/apis/storage.k8s.io/v1/storageclasses";
  const annotations = { "storageclass.kubernetes.io/is-default-class": "true" };
  for (const metadata of [{ name: "a" }, { name: "b", annotations }, { name: "c", annotations }]) {
    await create(api, classes, { metadata, provisioner: "a.b/c" });
  }
  const { json } = await api.ask("GET", classes, undefined, TABLE);
  const rows: { cells: string[] }[] = json.rows;
  assert.deepEqual(rows.map(({ cells }) => cells[0]), ["a", "b (default)", "c"]);
});

apiTest("only a deletion changes the phase of a namespace", async (api) => {
  const patch = { status: { phase: "Terminating" } };
  const causes = await causesOfPatch(api, "/api/v1/namespaces/default/status", patch);
  assert.deepEqual(causes, ["status.Phase Invalid"]);
});

apiTest("a pod's status reports the health only of its own devices", async (api) => {
  const containers = [{ name: "c", image: "x", resources: { limits: { "a.b/gpu": 1 } } }];
  await create(api, core("pods"), { metadata: { name: "p" }, spec: { containers } });
  const report = (name: string, resources: object[]) =>
    causesOfPatch(api, core("pods/p/status"), {
      status: {
        containerStatuses: [{ name: "c", allocatedResourcesStatus: [{ name, resources }] }],
      },
    });
  const healthy = { resourceID: "a", health: "Healthy" };
  assert.deepEqual(await report("a.b/gpu", [healthy]), []);
  const at = "status.containerStatuses[0].allocatedResourcesStatus[0]";
  assert.deepEqual(await report("claim:none", [healthy, { resourceID: "a", message: "" }]), [
    `${at}.name Invalid`,
    `${at}.resources[1].health NotSupported`,
    `${at}.resources[1].message Required`,
    `${at}.resources[1].resourceID Duplicate`,
  ]);
});

apiTest("the status of a ValidatingAdmissionPolicy is validated", async (api) => {
  const policies = "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies";
  const rule = { apiGroups: [""], apiVersions: ["v1"], operations: ["*"], resources: ["pods"] };
  const spec = {
    matchConstraints: { resourceRules: [rule] },
    validations: [{ expression: "true" }],
  };
  await create(api, policies, { metadata: { name: "p" }, spec });
  const status = {
    typeChecking: { expressionWarnings: [{ fieldRef: "spec" }] },
    conditions: [{ type: "A", reason: "B", lastTransitionTime: "2026-01-01T00:00:00Z" }],
  };
  assert.deepEqual(await causesOfPatch(api, `${policies}/p/status`, { status }), [
    "status.conditions[0].status Required",
    "status.typeChecking.expressionWarnings[0].warning Required",
  ]);
});

apiTest("a write to the status of a CSINode leaves its spec", async (api) => {
  const nodes = "/apis/storage.k8s.io/v1/csinodes";
  const drivers = [{ name: "a.b", nodeID: "n" }];
  await create(api, nodes, { metadata: { name: "n" }, spec: { drivers } });
  const patch = { spec: { drivers: [] } };
  const { status, json } = await api.ask("PATCH", `${nodes}/n/status`, patch, MERGE);
  assert.equal(status, 200);
  assert.equal(json.spec.drivers.length, 1);
});

apiTest("a mutating policy sees the time of a new DeviceTaintRule", async (api) => {
  const admission = "/apis/admissionregistration.k8s.io/v1";
  const metadata = { name: "p" };
  const rule = {
    apiGroups: ["*"],
    apiVersions: ["*"],
    operations: ["CREATE"],
    resources: ["devicetaintrules"],
  };
  const expression = '[JSONPatch{op: "add", path: "/spec/taint/value", ' +
    'value: has(object.spec.taint.timeAdded) ? "seen" : "absent"}]';
  await create(api, `${admission}/mutatingadmissionpolicies`, {
    metadata,
    spec: {
      matchConstraints: { resourceRules: [rule] },
      reinvocationPolicy: "Never",
      mutations: [{ patchType: "JSONPatch", jsonPatch: { expression } }],
    },
  });
  const binding = { metadata, spec: { policyName: "p" } };
  await create(api, `${admission}/mutatingadmissionpolicybindings`, binding);
  const spec = { taint: { key: "k", effect: "NoSchedule" } };
  const rules = "/apis/resource.k8s.io/v1/devicetaintrules";
  const { json } = await api.ask("POST", rules, { metadata, spec });
  assert.equal(json.spec.taint.value, "seen");
});

apiTest("the rejected change of a PodGroup or Workload has no causes inside it", async (api) => {
  const root = "/apis/scheduling.k8s.io/v1beta1/namespaces/default";
  const metadata = { name: "a" };
  const group = { schedulingPolicy: { basic: {} } };
  await create(api, `${root}/podgroups`, { metadata, spec: group });
  const reference = { spec: { workloadRef: {} } };
  assert.deepEqual(await causesOfPatch(api, `${root}/podgroups/a`, reference), [
    "spec.workloadRef Invalid",
  ]);
  const withTemplate = (name: string) => ({ spec: { podGroupTemplates: [{ name, ...group }] } });
  await create(api, `${root}/workloads`, { metadata, ...withTemplate("t") });
  assert.deepEqual(await causesOfPatch(api, `${root}/workloads/a`, withTemplate("A_b!")), [
    "spec.podGroupTemplates Forbidden",
    "spec.podGroupTemplates[0] Forbidden",
  ]);
});
