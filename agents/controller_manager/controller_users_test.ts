/** Tests of the controllers' users against the default roles, which are upstream's. */
import assert from "node:assert/strict";
import { controllerUser } from "./controller_users.ts";
import { controllerRows } from "./run.ts";
import { withApi } from "../../tests/fakes/api_server.ts";

Deno.test("controller users: each is the subject of a default binding, or is listed here", async () => {
  const config = { caPem: "", nodeRanges: { clusterCidrs: ["10.0.0.0/16"], serviceCidrs: [] } };
  const names = controllerRows(config).map(({ name }) => name);
  await withApi(async (api) => {
    const bound = new Set<string>();
    for (const plural of ["clusterrolebindings", "rolebindings"]) {
      const { json } = await api.ask("GET", `/apis/rbac.authorization.k8s.io/v1/${plural}`);
      for (const { subjects = [] } of json.items) {
        for (const { namespace, name } of subjects) {
          bound.add(`system:serviceaccount:${namespace}:${name}`);
        }
      }
    }
    const others = names.map((name) => [name, controllerUser(name).name])
      .filter(([, user]) => !bound.has(user));
    assert.deepEqual(Object.fromEntries(others), {
      "cluster-dns-controller": "system:kube-controller-manager",
      "ipallocator-repair-controller": "system:apiserver",
      "local-path-provisioner": "system:kube-controller-manager",
      "nvidia-runtimeclass-controller": "system:kube-controller-manager",
      "serviceaccount-token-controller": "system:kube-controller-manager",
    });
  });
});
