/** Tests of the deletion of stored values that can't be decoded. */
import assert from "node:assert/strict";
import { apiTest, storeObject } from "../../../tests/fakes/api_server.ts";

const OPTION = "ignoreStoreReadErrorWithClusterBreakingPotential";
const UNSAFE = { [OPTION]: true };
const ALL = "/api/v1/namespaces/default/services";
const RBAC = "/apis/rbac.authorization.k8s.io/v1/namespaces/default";

apiTest("unsafe deletion: removes an undecodable value, and nothing else", async (api) => {
  await storeObject(api, "services/specs/default/bad", { metadata: { labels: 5 } });
  const remove = async (url: string, body?: object) => (await api.ask("DELETE", url, body)).status;
  assert.equal(await remove(`${ALL}/bad`), 500);
  assert.equal(await remove(`${ALL}/bad`, { ...UNSAFE, dryRun: ["All"] }), 200);
  assert.equal(await remove(`${ALL}/bad`, { ...UNSAFE, gracePeriodSeconds: 0 }), 422);
  assert.equal(await remove(`${ALL}/bad`, { ...UNSAFE, preconditions: { uid: "u" } }), 422);
  assert.equal(await remove(ALL, UNSAFE), 422);
  assert.equal(await remove("/api/v1/namespaces/default/serviceaccounts/default", UNSAFE), 409);
  assert.equal((await api.ask("GET", ALL)).status, 500);
  assert.equal(await remove(`${ALL}/bad?${OPTION}=true`), 200);
  assert.equal(await remove(`${ALL}/bad`, UNSAFE), 404);
  assert.equal((await api.ask("GET", ALL)).status, 200);
});

apiTest("unsafe deletion: needs its own verb in addition to delete", async (api) => {
  await storeObject(api, "services/specs/default/bad", []);
  const user = { name: "ann", groups: [] };
  const metadata = { name: "r" };
  await api.ask("POST", `${RBAC}/rolebindings`, {
    metadata,
    roleRef: { kind: "Role", name: "r" },
    subjects: [{ kind: "User", name: user.name }],
  });
  const VERB = "unsafe-delete-ignore-read-errors";
  for (const [verbs, code] of [[["delete"], 403], [[VERB], 403], [["delete", VERB], 200]]) {
    const rules = [{ apiGroups: [""], resources: ["services"], verbs }];
    await api.ask("PUT", `${RBAC}/roles/r`, { metadata, rules });
    assert.equal((await api.ask("DELETE", `${ALL}/bad`, UNSAFE, { user })).status, code);
  }
});
