/** Tests of server-side apply to the scale subresource, and of the owners of the replica count. */
import assert from "node:assert/strict";
import { apiTest, type RealApi } from "../../../../tests/fakes/api_server.ts";
import { define, WIDGETS } from "../../../../tests/fakes/widgets.ts";
import { accountUser } from "../../../api/component_users.ts";
import { deployments } from "../../../api/resources.ts";
import { createInProcessClient } from "../../../client/in_process.ts";

const APPS = "/apis/apps/v1/namespaces/default";
const APPLY = { headers: { "content-type": "application/apply-patch+yaml" } };

const template = {
  metadata: { labels: { app: "a" } },
  spec: { containers: [{ name: "c", image: "x" }] },
};
const SPEC = { replicas: 1, selector: { matchLabels: { app: "a" } }, template };

const applyScale = (api: RealApi, path: string, replicas: number, query = "") =>
  api.ask("PATCH", `${path}/scale?fieldManager=scaler${query}`, {
    apiVersion: "autoscaling/v1",
    kind: "Scale",
    metadata: { name: "a" },
    spec: { replicas },
  }, APPLY);

interface Entry {
  readonly manager: string;
  readonly operation: string;
  readonly apiVersion: string;
  readonly subresource?: string;
  readonly fieldsV1: { readonly "f:spec"?: Readonly<Record<string, unknown>> };
}

/** Managers that own the replica count. */
async function owners(api: RealApi, path: string): Promise<readonly string[]> {
  const { json } = await api.ask("GET", path);
  return (json.metadata.managedFields as Entry[])
    .filter(({ fieldsV1 }) => fieldsV1["f:spec"]?.["f:replicas"] !== undefined)
    .map(({ manager, operation, apiVersion, subresource = "" }) =>
      [manager, operation, apiVersion, subresource].join(" ").trim()
    );
}

const SCALABLE = {
  Deployment: { path: `${APPS}/deployments`, version: "apps/v1", spec: SPEC },
  ReplicaSet: { path: `${APPS}/replicasets`, version: "apps/v1", spec: SPEC },
  StatefulSet: {
    path: `${APPS}/statefulsets`,
    version: "apps/v1",
    spec: { ...SPEC, serviceName: "a" },
  },
  ReplicationController: {
    path: "/api/v1/namespaces/default/replicationcontrollers",
    version: "v1",
    spec: { ...SPEC, selector: { app: "a" } },
  },
  Widget: {
    path: WIDGETS,
    version: "example.com/v1",
    spec: { size: "large", replicas: 1 },
  },
};

for (const [kind, { path, version: apiVersion, spec }] of Object.entries(SCALABLE)) {
  apiTest(`scale: an apply for a ${kind} needs force to take the count`, async (api) => {
    if (kind === "Widget") await define(api);
    const object = { apiVersion, kind, metadata: { name: "a" }, spec };
    const url = `${path}/a`;
    const made = await api.ask("PATCH", `${url}?fieldManager=owner`, object, APPLY);
    assert.equal(made.status, 201, made.text);

    const refused = await applyScale(api, url, 3);
    assert.equal(refused.status, 409, refused.text);
    assert.equal(
      refused.json.message,
      'Apply failed with 1 conflict: conflict with "owner": .spec.replicas',
    );

    const forced = await applyScale(api, url, 3, "&force=true");
    assert.equal(forced.status, 200, forced.text);
    assert.deepEqual([forced.json.kind, forced.json.spec], ["Scale", { replicas: 3 }]);
    assert.equal(forced.json.metadata.managedFields, undefined);
    assert.deepEqual(await owners(api, url), [`scaler Apply ${apiVersion} scale`]);
  });
}

apiTest("scale: an apply of the current count shares its ownership", async (api) => {
  const url = `${APPS}/deployments/a`;
  const object = { apiVersion: "apps/v1", kind: "Deployment", metadata: { name: "a" }, spec: SPEC };
  await api.ask("PATCH", `${url}?fieldManager=owner`, object, APPLY);
  assert.equal((await applyScale(api, url, 1)).status, 200);
  assert.deepEqual(await owners(api, url), ["scaler Apply apps/v1 scale", "owner Apply apps/v1"]);
});

apiTest("scale: rejects an outdated version and a negative count", async (api) => {
  await api.ask("POST", `${APPS}/deployments`, { metadata: { name: "a" }, spec: SPEC });
  const url = `${APPS}/deployments/a/scale`;
  const { json: scale } = await api.ask("GET", url);
  const put = async (replicas: number) =>
    (await api.ask("PUT", url, { ...scale, spec: { replicas } })).status;
  assert.deepEqual([await put(-1), await put(2), await put(3)], [422, 200, 409]);
});

apiTest("scale: the client that writes the count owns it", async (api) => {
  const url = `${APPS}/deployments/a`;
  await api.ask("POST", `${APPS}/deployments?fieldManager=creator`, {
    metadata: { name: "a" },
    spec: SPEC,
  });
  const merge = { headers: { "content-type": "application/merge-patch+json" } };
  const patch = { spec: { replicas: 4 } };
  await api.ask("PATCH", `${url}/scale?fieldManager=autoscaler`, patch, merge);
  assert.deepEqual(await owners(api, url), ["autoscaler Update apps/v1 scale"]);
});

apiTest("scale: a first apply does not undo the autoscaler", async (api) => {
  const url = `${APPS}/deployments/a`;
  const object = { apiVersion: "apps/v1", kind: "Deployment", metadata: { name: "a" }, spec: SPEC };
  await api.ask("POST", `${APPS}/deployments?fieldManager=creator`, object);
  const user = accountUser("horizontal-pod-autoscaler");
  await createInProcessClient({ port: api.server.port, user }).patch(
    deployments,
    { namespace: "default", name: "a", subresource: "scale" },
    { type: "application/merge-patch+json", body: { spec: { replicas: 4 } } },
  );
  assert.deepEqual(await owners(api, url), ["kube-controller-manager Update apps/v1 scale"]);
  const applied = await api.ask("PATCH", `${url}?fieldManager=kubectl`, object, APPLY);
  assert.equal(applied.status, 409, applied.text);
  assert.match(applied.json.message, /"kube-controller-manager" with subresource "scale"/);
});

apiTest(
  "scale: rejects a configuration with another kind or other fields",
  async (api) => {
    const url = `${APPS}/deployments/a`;
    await api.ask("POST", `${APPS}/deployments`, { metadata: { name: "a" }, spec: SPEC });
    const header = { apiVersion: "autoscaling/v1", kind: "Scale", metadata: { name: "a" } };
    const wrong = [
      { ...header, apiVersion: "apps/v1", kind: "Deployment", spec: { replicas: 2 } },
      { ...header, spec: { replicas: 2, size: 1 } },
      { ...header, metadata: { name: "b" }, spec: { replicas: 2 } },
    ];
    for (const config of wrong) {
      const response = await api.ask("PATCH", `${url}/scale?fieldManager=a`, config, APPLY);
      assert.equal(response.status, 400, response.text);
    }
    const { json } = await api.ask("GET", `${url}/scale`);
    assert.deepEqual(json.spec, { replicas: 1 });
  },
);
