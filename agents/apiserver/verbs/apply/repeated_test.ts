/** Tests of applies that are repeated, also in another API version. */
import assert from "node:assert/strict";
import { apiTest, type RealApi } from "../../../../tests/fakes/api_server.ts";
import type { Json } from "../../../../tests/fakes/widgets.ts";

const APPLY = { headers: { "content-type": "application/apply-patch+yaml" } };

/** Two seconds after the previous one. */
function apply(api: RealApi, manager: string, object: Json) {
  const root = object.apiVersion === "v1" ? "/api" : "/apis";
  const path = `${root}/${object.apiVersion}/namespaces/default/${object.kind.toLowerCase()}s/a`;
  api.clock.advance(2_000);
  const body = { ...object, metadata: { name: "a", ...object.metadata } };
  return api.ask("PATCH", `${path}?fieldManager=${manager}`, body, APPLY);
}

const env = [{ name: "NS", valueFrom: { fieldRef: { fieldPath: "metadata.namespace" } } }];
const templateOf = (container: Json) => ({
  apiVersion: "v1",
  kind: "PodTemplate",
  template: { spec: { containers: [{ name: "c", image: "x", ...container }] } },
});
/** Each is stored differently from how it is sent. */
const OBJECTS: Readonly<Record<string, Json>> = {
  "stringData": { apiVersion: "v1", kind: "Secret", stringData: { a: "b" } },
  "a default in an atomic value": templateOf({ env }),
  "empty lists": templateOf({ env: [], args: [], ports: [] }),
  "a default in roleRef": {
    apiVersion: "rbac.authorization.k8s.io/v1",
    kind: "RoleBinding",
    roleRef: { kind: "Role", name: "x" },
    subjects: [],
  },
};

for (const [name, object] of Object.entries(OBJECTS)) {
  apiTest(`apply: a repetition with ${name} writes nothing`, async (api) => {
    assert.equal((await apply(api, "git", object)).status, 201);
    // A later entry, which a new time would overtake.
    const { apiVersion, kind } = object;
    const last = await apply(api, "other", { apiVersion, kind, metadata: { labels: { a: "b" } } });
    assert.deepEqual((await apply(api, "git", object)).json, last.json);
  });
}

apiTest("apply: a change gives its manager a new time", async (api) => {
  const times = [];
  for (const a of ["b", "c"]) {
    const { json } = await apply(api, "git", { ...OBJECTS.stringData, stringData: { a } });
    times.push(Date.parse(json.metadata.managedFields[0].time));
  }
  assert.equal(times[1] - times[0], 2_000);
});

apiTest("apply: both versions of an autoscaler have the same target", async (api) => {
  const scaleTargetRef = { apiVersion: "apps/v1", kind: "Deployment", name: "d" };
  const autoscaler = (version: string, spec: Json) => ({
    apiVersion: `autoscaling/${version}`,
    kind: "HorizontalPodAutoscaler",
    spec: { scaleTargetRef, maxReplicas: 3, ...spec },
  });
  await apply(api, "git", autoscaler("v1", { targetCPUUtilizationPercentage: 50 }));
  const target = { type: "Utilization", averageUtilization: 70 };
  const metrics = [{ type: "Resource", resource: { name: "cpu", target } }];
  const { status, json } = await apply(api, "other", autoscaler("v2", { metrics }));
  assert.deepEqual(
    [status, json.details.causes[0].field],
    [409, ".spec.targetCPUUtilizationPercentage"],
  );
  await apply(api, "other&force=true", autoscaler("v2", { metrics }));
  const last = await apply(api, "git", autoscaler("v1", {}));
  assert.equal(last.json.spec.targetCPUUtilizationPercentage, 70);
});

apiTest("apply: the first one of a status gives the spec no manager", async (api) => {
  const path = "/api/v1/namespaces/default/resourcequotas/a";
  const quota = { apiVersion: "v1", kind: "ResourceQuota", metadata: { name: "a" } };
  await apply(api, "git", { ...quota, spec: { hard: { pods: "1" } } });
  const headers = { "content-type": "application/merge-patch+json" };
  await api.ask("PATCH", path, { metadata: { managedFields: [{}] } }, { headers });
  const status = { ...quota, status: { used: { pods: "0" } } };
  const { json } = await api.ask("PATCH", `${path}/status?fieldManager=other`, status, APPLY);
  assert.doesNotMatch(JSON.stringify(json.metadata.managedFields), /f:spec/);
});
