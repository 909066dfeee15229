/** Tests of Bindings: preconditions, admission, and the warning about competing schedulers. */
import assert from "node:assert/strict";
import { apiTest, podNamed, startRealApi } from "../../../../tests/fakes/api_server.ts";

const PODS = "/api/v1/namespaces/default/pods";
const BINDINGS = "/api/v1/namespaces/default/bindings";

const bindingWith = (metadata: object) => ({
  metadata: { name: "p", ...metadata },
  target: { kind: "Node", name: "n" },
});

Deno.test("binding: the first attempt of a client to bind a bound pod is logged", async () => {
  const logged: string[] = [];
  const api = await startRealApi({ log: (_level, message) => void logged.push(message) });
  try {
    await api.ask("POST", PODS, podNamed("p"));
    const binding = { metadata: { name: "p" }, target: { kind: "Node", name: "n" } };
    const warnings: number[] = [];
    for (const code of [201, 409, 409]) {
      assert.equal((await api.ask("POST", `${PODS}/p/binding`, binding)).status, code);
      warnings.push(logged.filter((line) => line.includes("--disable-scheduler")).length);
    }
    assert.deepEqual(warnings, [0, 1, 1]);
  } finally {
    await api.close();
  }
});

apiTest("binding: the resourceVersion and the namespace must be those of the pod", async (api) => {
  const { resourceVersion } = (await api.ask("POST", PODS, podNamed("p"))).json.metadata;
  for (const url of [`${PODS}/p/binding`, BINDINGS]) {
    const bind = async (metadata: object) =>
      (await api.ask("POST", `${url}?dryRun=All`, bindingWith(metadata))).status;
    assert.equal(await bind({ resourceVersion: "1" }), 409);
    assert.equal(await bind({ namespace: "kube-system" }), 400);
    assert.equal(await bind({ resourceVersion, namespace: "default" }), 201);
  }
});

apiTest("binding: a policy sees the resource of the request", async (api) => {
  const root = "/apis/admissionregistration.k8s.io/v1";
  const rule = { apiGroups: [""], apiVersions: ["v1"], operations: ["CREATE"] };
  for (const [name, resource] of [["legacy", "bindings"], ["pod", "pods/binding"]]) {
    await api.ask("POST", `${root}/validatingadmissionpolicies`, {
      metadata: { name },
      spec: {
        matchConstraints: { resourceRules: [{ ...rule, resources: [resource] }] },
        validations: [{ expression: "object.target.name != 'n'", message: `no ${resource}` }],
      },
    });
    await api.ask("POST", `${root}/validatingadmissionpolicybindings`, {
      metadata: { name },
      spec: { policyName: name, validationActions: ["Deny"] },
    });
  }
  await api.ask("POST", PODS, podNamed("p"));
  const messageOf = async (url: string) =>
    (await api.ask("POST", url, bindingWith({}))).json.message;
  assert.match(await messageOf(BINDINGS), /no bindings$/);
  assert.match(await messageOf(`${PODS}/p/binding`), /no pods.binding$/);
  const labels = { "topology.kubernetes.io/zone": "a" };
  await api.ask("POST", "/api/v1/nodes", { metadata: { name: "other", labels } });
  const target = { kind: "Node", name: "other" };
  assert.equal((await api.ask("POST", BINDINGS, { ...bindingWith({}), target })).status, 201);
  const { metadata, spec } = (await api.ask("GET", `${PODS}/p`)).json;
  assert.deepEqual([spec.nodeName, metadata.labels], ["other", labels]);
});
