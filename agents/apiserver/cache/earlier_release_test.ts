/**
 * Tests of objects that the first release stored without default values: all responses contain the
 * defaults.
 */
import assert from "node:assert/strict";
import { ADMIN, apiTest, readEvents, storeObject } from "../../../tests/fakes/api_server.ts";
import type { KubeObject } from "../../api/meta.ts";
import { nodes, pods } from "../../api/resources.ts";
import { createInProcessClient } from "../../client/in_process.ts";

const ROLES = "/apis/rbac.authorization.k8s.io/v1/namespaces/default/roles";
const NODE = {
  kind: "Node",
  apiVersion: "v1",
  metadata: { name: "n1", uid: "u", creationTimestamp: "2026-01-01T00:00:00Z" },
  spec: {},
  status: { nodeInfo: { kubeletVersion: "v1" } },
};
const ROLE = {
  kind: "Role",
  apiVersion: "rbac.authorization.k8s.io/v1",
  metadata: { name: "idle", namespace: "default", uid: "u" },
};

apiTest("objects of the first release: served with the fields that it omitted", async (api) => {
  await storeObject(api, "minions/n1", NODE);
  await storeObject(api, "roles/default/idle", ROLE);
  const before = api.store.revision;
  const node = (await api.ask("GET", "/api/v1/nodes/n1")).json;
  assert.equal(node.status.nodeInfo.bootID, "");
  assert.equal(node.status.nodeInfo.kubeletVersion, "v1");
  assert.deepEqual(node.status.daemonEndpoints, { kubeletEndpoint: { Port: 0 } });
  const role = (await api.ask("GET", `${ROLES}/idle`)).json;
  assert.equal(role.rules, null);
  assert.equal(role.metadata.resourceVersion, String(before));
  assert.deepEqual((await api.ask("GET", ROLES)).json.items, [role]);
  await api.ask("DELETE", `${ROLES}/idle`);
  const watch = await api.ask("GET", `${ROLES}?watch=true&resourceVersion=${before - 1}`);
  const events = await readEvents(watch, 2);
  assert.deepEqual(events.map(({ type }) => type), ["ADDED", "DELETED"]);
  for (const { object } of events) assert.equal(object.rules, null);
});

apiTest("objects of the first release: sent defaults are not a change", async (api) => {
  const client = createInProcessClient({ port: api.server.port, user: ADMIN });
  const bare = { ...NODE, status: undefined };
  await storeObject(api, "minions/n1", bare);
  const found = await client.get(nodes, { name: "n1" });
  const sent = await client.update<KubeObject>(nodes, bare);
  assert.equal(sent.metadata.resourceVersion, found.metadata.resourceVersion);
}, { storageMediaType: "application/json" });

apiTest("stored objects: existing invalid fields don't block other changes", async (api) => {
  const PODS = "/api/v1/namespaces/default/pods";
  const pod = (name: string, parts: object = {}) => ({
    kind: "Pod",
    apiVersion: "v1",
    metadata: { name, namespace: "default", uid: "u", ...parts },
    spec: {
      containers: [{ name: "c", image: "x", env: [{ name: "a=b" }] }],
    },
  });
  const old = pod("old");
  pods.rules.setDefaults?.(old);
  await storeObject(api, "pods/default/old", old);
  assert.equal((await api.ask("POST", PODS, pod("new", { uid: undefined }))).status, 422);
  const patch = (body: object) =>
    api.ask("PATCH", `${PODS}/old`, body, {
      headers: { "content-type": "application/merge-patch+json" },
    });
  const labelled = await patch({ metadata: { labels: { a: "b" } } });
  assert.equal(labelled.status, 200, labelled.text);
  const broken = await patch({ spec: { activeDeadlineSeconds: 0 } });
  assert.equal(broken.status, 422);
  assert.doesNotMatch(broken.json.message, /a=b/);
});
