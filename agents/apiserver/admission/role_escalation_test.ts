/** Tests of updates of roles and bindings by a user without `escalate` and `bind`. */
import assert from "node:assert/strict";
import { apiTest, type RealApi, type TestResponse } from "../../../tests/fakes/api_server.ts";
import { grant, RBAC, RBAC_GROUP, ruleOf, userNamed } from "../../../tests/fakes/grants.ts";

const MEMBER = userNamed("member");
const KINDS = "roles,clusterroles,rolebindings,clusterrolebindings";
const SECRETS = [ruleOf("", "secrets", "list")];
const TO_VIEW = { metadata: { labels: { [`${RBAC_GROUP}/aggregate-to-view`]: "true" } } };
const BINDING = { roleRef: { apiGroup: RBAC_GROUP, kind: "ClusterRole", name: "reader" } };
const OBJECTS: readonly (readonly [string, object])[] = [
  [`${RBAC}/clusterroles`, { rules: SECRETS }],
  [`${RBAC}/namespaces/default/roles`, { rules: SECRETS }],
  [`${RBAC}/clusterrolebindings`, BINDING],
  [`${RBAC}/namespaces/default/rolebindings`, BINDING],
];

/** Creates `reader` of each kind, which gives access to Secrets. @returns their paths */
async function setUp(api: RealApi): Promise<string[]> {
  await grant(api, MEMBER, [ruleOf(RBAC_GROUP, KINDS, "get,create,update,patch")]);
  for (const [path, fields] of OBJECTS) {
    const made = await api.ask("POST", path, { metadata: { name: "reader" }, ...fields });
    assert.equal(made.status, 201, made.text);
  }
  return OBJECTS.map(([path]) => `${path}/reader`);
}

function patch(api: RealApi, path: string, body: object): Promise<TestResponse> {
  const headers = { "content-type": "application/merge-patch+json" };
  return api.ask("PATCH", path, body, { user: MEMBER, headers });
}

apiTest("role escalation: changing metadata needs the role's permissions", async (api) => {
  const paths = await setUp(api);
  const changes = [TO_VIEW, { metadata: { annotations: { a: "b" } } }];
  for (const code of [403, 200]) {
    for (const path of paths) {
      for (const change of changes) {
        const { status, text } = await patch(api, path, change);
        assert.equal(status, code, `${path}: ${text}`);
      }
    }
    await grant(api, MEMBER, SECRETS);
  }
});

apiTest("role escalation: finalizers, owners and updates without a change pass", async (api) => {
  const ownerReferences = [{ apiVersion: "v1", kind: "Namespace", name: "default", uid: "u" }];
  for (const path of [...await setUp(api), `${RBAC}/clusterroles/edit`]) {
    for (
      const metadata of [
        { finalizers: ["example.com/hold"], ownerReferences },
        { finalizers: null, ownerReferences: null },
      ]
    ) {
      const { status, text } = await patch(api, path, { metadata });
      assert.equal(status, 200, `${path}: ${text}`);
    }
    const { json } = await api.ask("GET", path);
    const metadata = { labels: {}, annotations: {}, ...json.metadata, managedFields: undefined };
    const put = await api.ask("PUT", path, { ...json, metadata }, { user: MEMBER });
    assert.equal(put.status, 200, `${path}: ${put.text}`);
  }
});

apiTest("role escalation: only a cluster admin adds or removes an aggregationRule", async (api) => {
  await setUp(api);
  const aggregationRule = { clusterRoleSelectors: [{ matchLabels: { a: "b" } }] };
  for (
    const [name, change] of [
      ["edit", { aggregationRule: null, rules: [] }],
      ["reader", { aggregationRule, rules: [] }],
    ] as const
  ) {
    const { status, json } = await patch(api, `${RBAC}/clusterroles/${name}`, change);
    assert.equal(status, 403);
    assert.match(json.message, /must have cluster-admin privileges to use the aggregationRule$/);
  }
  await grant(api, MEMBER, [ruleOf(RBAC_GROUP, "clusterroles", "escalate", "edit")]);
  const change = { aggregationRule: null, rules: [] };
  assert.equal((await patch(api, `${RBAC}/clusterroles/edit`, change)).status, 200);
});

apiTest("role escalation: the aggregation controller's account can write rules", async (api) => {
  await setUp(api);
  const user = {
    name: "system:serviceaccount:kube-system:clusterrole-aggregation-controller",
    groups: ["system:serviceaccounts", "system:authenticated"],
  };
  const { status, text } = await api.ask(
    "PATCH",
    `${RBAC}/clusterroles/view?fieldManager=clusterrole-aggregation-controller&force=true`,
    {
      apiVersion: `${RBAC_GROUP}/v1`,
      kind: "ClusterRole",
      metadata: { name: "view" },
      rules: SECRETS,
    },
    { user, headers: { "content-type": "application/apply-patch+yaml" } },
  );
  assert.equal(status, 200, text);
});
