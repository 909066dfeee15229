/**
 * Tests of responses to writes and deletions that differ between kinds because of upstream's
 * strategies.
 */
import assert from "node:assert/strict";
import { apiTest, type RealApi } from "../../../tests/fakes/api_server.ts";

const RBAC = "/apis/rbac.authorization.k8s.io/v1";
const ROLES = `${RBAC}/namespaces/default/roles`;
const LEASES = "/apis/coordination.k8s.io/v1/namespaces/default/leases";
const ANN = { name: "ann", groups: ["system:authenticated"] };

/** Grants Ann some permissions for roles and ConfigMaps. */
async function grant(api: RealApi, verbs: readonly string[]): Promise<void> {
  const name = `ann-${verbs.join("-")}`;
  await api.ask("POST", ROLES, {
    metadata: { name },
    rules: [
      { apiGroups: ["rbac.authorization.k8s.io"], resources: ["roles"], verbs },
      { apiGroups: [""], resources: ["configmaps"], verbs },
    ],
  });
  await api.ask("POST", `${RBAC}/namespaces/default/rolebindings`, {
    metadata: { name },
    roleRef: { kind: "Role", name, apiGroup: "rbac.authorization.k8s.io" },
    subjects: [{ kind: "User", name: "ann" }],
  });
}

apiTest("update: a PUT creates a missing object of the kinds that allow it", async (api) => {
  const role = { metadata: { name: "made", resourceVersion: "5" }, rules: [] };
  const made = await api.ask("PUT", `${ROLES}/made`, role);
  assert.equal(made.status, 201, made.text);
  assert.equal(made.json.rules, null);
  assert.equal((await api.ask("PUT", `${ROLES}/made`, { metadata: { name: "made" } })).status, 200);
  const known = { metadata: { name: "known", uid: "gone" } };
  assert.equal((await api.ask("PUT", `${ROLES}/known`, known)).status, 409);
  const map = await api.ask("PUT", "/api/v1/namespaces/default/configmaps/made", {
    metadata: { name: "made" },
  });
  assert.equal(map.status, 404);
});

apiTest("update: creating by PUT or apply needs permission to create", async (api) => {
  await grant(api, ["get", "update", "patch"]);
  const options = { user: ANN };
  const role = { metadata: { name: "mine" } };
  const refused = await api.ask("PUT", `${ROLES}/mine`, role, options);
  assert.equal(refused.status, 403);
  assert.match(refused.json.message, /User "ann" cannot create resource "roles"/);
  const apply = () =>
    api.ask(
      "PATCH",
      "/api/v1/namespaces/default/configmaps/mine?fieldManager=ann",
      { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "mine" } },
      { ...options, headers: { "content-type": "application/apply-patch+yaml" } },
    );
  const unapplied = await apply();
  assert.equal(unapplied.status, 403, unapplied.text);
  await grant(api, ["create"]);
  assert.equal((await api.ask("PUT", `${ROLES}/mine`, role, options)).status, 201);
  assert.equal((await apply()).status, 201);
});

apiTest("update: a PUT of some kinds needs a resourceVersion", async (api) => {
  const lease = { metadata: { name: "l" }, spec: { holderIdentity: "a" } };
  const made = await api.ask("PUT", `${LEASES}/l`, lease);
  assert.equal(made.status, 201, made.text);
  const blind = await api.ask("PUT", `${LEASES}/l`, lease);
  assert.equal(blind.status, 422);
  assert.equal(
    blind.json.message,
    'leases.coordination.k8s.io "l" is invalid: metadata.resourceVersion: Invalid value: 0x0: ' +
      "must be specified for an update",
  );
  assert.equal((await api.ask("PUT", `${LEASES}/l`, made.json)).status, 200);
  const headers = { "content-type": "application/merge-patch+json" };
  const patch = { spec: { holderIdentity: "b" } };
  assert.equal((await api.ask("PATCH", `${LEASES}/l`, patch, { headers })).status, 200);
});

apiTest("delete: returns the object or a Status, depending on the kind", async (api) => {
  const devices = "/apis/resource.k8s.io/v1";
  await api.ask("POST", `${devices}/deviceclasses`, { metadata: { name: "gpu" }, spec: {} });
  await api.ask("POST", "/api/v1/namespaces/default/configmaps", { metadata: { name: "m" } });
  const gone = await api.ask("DELETE", `${devices}/deviceclasses/gpu`);
  assert.equal(gone.json.kind, "DeviceClass");
  const map = await api.ask("DELETE", "/api/v1/namespaces/default/configmaps/m");
  assert.equal(map.json.kind, "Status");
});

apiTest("delete: a job orphans its pods by default, with a warning", async (api) => {
  const url = "/apis/batch/v1/namespaces/default/jobs";
  const spec = { restartPolicy: "Never", containers: [{ name: "c", image: "i" }] };
  const cases = [
    ["", ["orphan"], /^299 - "child pods are preserved by default when jobs are deleted; /],
    ["?propagationPolicy=Orphan", ["orphan"], null],
    ["?propagationPolicy=Background", undefined, null],
  ] as const;
  for (const [query, finalizers, warning] of cases) {
    const name = `j${cases.findIndex((one) => one[0] === query)}`;
    await api.ask("POST", url, { metadata: { name }, spec: { template: { spec } } });
    const gone = await api.ask("DELETE", `${url}/${name}${query}`);
    assert.equal(gone.status, 200, gone.text);
    assert.deepEqual(gone.json.metadata.finalizers, finalizers, query);
    const header = gone.response.headers?.[1];
    if (warning === null) assert.equal(header, undefined);
    else assert.match(header ?? "", warning);
  }
});

apiTest("delete: an unscheduled pod is returned without a grace period", async (api) => {
  const spec = { containers: [{ name: "c", image: "i" }] };
  await api.ask("POST", "/api/v1/namespaces/default/pods", { metadata: { name: "p" }, spec });
  const { metadata } = (await api.ask("DELETE", "/api/v1/namespaces/default/pods/p")).json;
  assert.equal(metadata.deletionGracePeriodSeconds, 0);
  assert.ok(metadata.deletionTimestamp);
  assert.equal(metadata.generation, 2);
});

apiTest("namespace: the label kubernetes.io/metadata.name can't be removed", async (api) => {
  const made = await api.ask("POST", "/api/v1/namespaces", { metadata: { name: "n" } });
  const bare = { ...made.json, metadata: { ...made.json.metadata, labels: {} } };
  const labels = { "kubernetes.io/metadata.name": "n" };
  for (const subresource of ["", "/status"]) {
    const written = await api.ask("PUT", `/api/v1/namespaces/n${subresource}`, {
      ...bare,
      metadata: { ...bare.metadata, resourceVersion: undefined },
    });
    assert.deepEqual(written.json.metadata.labels, labels, subresource);
  }
});

apiTest("create: a namespace is removed from cluster-scoped objects", async (api) => {
  const role = { metadata: { name: "all", namespace: "default" }, rules: [] };
  const made = await api.ask("POST", `${RBAC}/clusterroles`, role);
  assert.equal(made.status, 201, made.text);
  assert.equal(made.json.metadata.namespace, undefined);
  const again = await api.ask("PUT", `${RBAC}/clusterroles/all`, role);
  assert.equal(again.status, 200, again.text);
  assert.equal(again.json.metadata.namespace, undefined);
});

apiTest("status update: metadata changes depend on the kind", async (api) => {
  const labels = { a: "1" };
  const template = {
    metadata: { labels },
    spec: { containers: [{ name: "c", image: "i" }] },
  };
  const spec = { selector: { matchLabels: labels }, template };
  const statuses = async (plural: string) => {
    const url = `/apis/apps/v1/namespaces/default/${plural}`;
    const { json } = await api.ask("POST", url, { metadata: { name: "x" }, spec });
    json.metadata.labels = { b: "2" };
    json.metadata.annotations = { ...json.metadata.annotations, c: "3" };
    return (await api.ask("PUT", `${url}/x/status`, json)).json.metadata;
  };
  const deployment = await statuses("deployments");
  assert.equal(deployment.labels, undefined);
  assert.equal(deployment.annotations.c, "3");
  assert.equal(deployment.generation, 1);
  assert.deepEqual((await statuses("replicasets")).labels, { b: "2" });
});

apiTest("generation: increases for the same changes as upstream", async (api) => {
  const labels = { a: "1" };
  const template = { metadata: { labels }, spec: { containers: [{ name: "c", image: "i" }] } };
  const url = "/apis/apps/v1/namespaces/default";
  const body = { metadata: { name: "x" }, spec: { selector: { matchLabels: labels }, template } };
  const headers = { "content-type": "application/merge-patch+json" };
  const annotate = { metadata: { annotations: { note: "1" } } };
  for (const [plural, expected] of [["deployments", 2], ["replicasets", 1]] as const) {
    await api.ask("POST", `${url}/${plural}`, body);
    const { json } = await api.ask("PATCH", `${url}/${plural}/x`, annotate, { headers });
    assert.equal(json.metadata.generation, expected, plural);
  }
  const key = "deprecated.daemonset.template.generation";
  const made = await api.ask("POST", `${url}/daemonsets`, body);
  assert.equal(made.json.metadata.annotations[key], "1");
  const image = { spec: { template: { spec: { containers: [{ name: "c", image: "j" }] } } } };
  const changed = await api.ask("PATCH", `${url}/daemonsets/x`, image, { headers });
  assert.equal(changed.json.metadata.annotations[key], "2");
  assert.equal(changed.json.metadata.generation, 2);
});

apiTest("errors: name a missing, existing or different object", async (api) => {
  const MAPS = "/api/v1/namespaces/default/configmaps";
  const metadata = { name: "m", finalizers: ["a.b/c"] };
  const { json: made } = await api.ask("POST", MAPS, { metadata });
  const messageOf = async (...call: Parameters<RealApi["ask"]>) =>
    (await api.ask(...call)).json.message;
  assert.equal(
    await messageOf("PUT", `${MAPS}/m`, {}),
    "the name of the object (m based on URL) was undeterminable: name must be provided",
  );
  assert.equal(
    await messageOf("DELETE", `${MAPS}/m`, { preconditions: { uid: "u" } }),
    'Operation cannot be fulfilled on ConfigMap "m": the UID in the precondition (u) does not ' +
      `match the UID in record (${made.metadata.uid}). The object might have been deleted and ` +
      "then recreated",
  );
  assert.equal(
    await messageOf("POST", MAPS, { metadata }),
    'configmaps "m" already exists',
  );
  await api.ask("DELETE", `${MAPS}/m`);
  assert.equal(
    await messageOf("POST", MAPS, { metadata }),
    'object is being deleted: configmaps "m" already exists',
  );
});

apiTest("eviction: a successful one returns only a Status", async (api) => {
  const PODS = "/api/v1/namespaces/default/pods";
  const spec = { containers: [{ name: "c", image: "x" }] };
  await api.ask("POST", PODS, { metadata: { name: "p" }, spec });
  const evicted = await api.ask("POST", `${PODS}/p/eviction`, { metadata: { name: "p" } });
  assert.deepEqual(evicted.json, {
    kind: "Status",
    apiVersion: "v1",
    metadata: {},
    status: "Success",
    code: 201,
  });
});

apiTest(
  "service: a change to ExternalName clears the traffic policies",
  async (api) => {
    const SERVICES = "/api/v1/namespaces/default/services";
    await api.ask("POST", SERVICES, { metadata: { name: "s" }, spec: { ports: [{ port: 80 }] } });
    const change = { spec: { type: "ExternalName", externalName: "example.com" } };
    const headers = { "content-type": "application/merge-patch+json" };
    const { json } = await api.ask("PATCH", `${SERVICES}/s`, change, { headers });
    const ports = [{ port: 80, protocol: "TCP", targetPort: 80 }];
    assert.deepEqual(json.spec, { ...change.spec, ports, sessionAffinity: "None" });
  },
);

apiTest("status update: empty labels default to those of the template", async (api) => {
  const template = {
    metadata: { labels: { app: "a" } },
    spec: { restartPolicy: "Always", containers: [{ name: "c", image: "x" }] },
  };
  const job = { ...template, spec: { ...template.spec, restartPolicy: "Never" } };
  const objects = [
    ["/api/v1/namespaces/default/replicationcontrollers", { replicas: 0, template }],
    ["/apis/batch/v1/namespaces/default/jobs", { suspend: true, template: job }],
  ] as const;
  for (const [path, spec] of objects) {
    const made = await api.ask("POST", path, { metadata: { name: "a" }, spec });
    assert.equal(made.status, 201, made.text);
    const response = await api.ask("PUT", `${path}/a/status`, { metadata: { name: "a" } });
    assert.equal(response.status, 200, response.text);
    assert.equal(response.json.metadata.labels?.app, "a", path);
  }
});
