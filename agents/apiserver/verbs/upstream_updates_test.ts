/**
 * Tests of the causes of rejected updates. Expected: the responses of kube-apiserver 1.34 or the
 * source of 1.36, as recorded by `tests/compare/`.
 */
import assert from "node:assert/strict";
import { apiTest } from "../../../tests/fakes/api_server.ts";

// deno-lint-ignore no-explicit-any
type Json = any;

const MERGE = { headers: { "content-type": "application/merge-patch+json" } };
const core = (plural: string) => `/api/v1/namespaces/default/${plural}`;
const causesOf = ({ details }: Json): readonly string[] =>
  (details?.causes ?? []).map(({ field, reason }: Json) => `${field} ${reason}`).sort();

const container = { name: "c", image: "x" };
const template = { metadata: { labels: { a: "b" } }, spec: { containers: [container] } };
const things = {
  group: "example.com",
  scope: "Namespaced",
  names: { plural: "things", kind: "Thing" },
  versions: [{
    name: "v1",
    served: true,
    storage: true,
    schema: { openAPIV3Schema: { type: "object" } },
  }],
};
const volume = {
  accessModes: ["ReadWriteOnce"],
  capacity: { storage: "1Gi" },
  hostPath: { path: "/x" },
};

interface Row {
  readonly place: string;
  readonly body: Json;
  readonly patch: Json;
  /** Empty if the update is accepted. */
  readonly causes: readonly string[];
}

const UPDATES: readonly Row[] = [
  {
    place: "/apis/scheduling.k8s.io/v1/priorityclasses",
    body: { value: 5 },
    patch: { preemptionPolicy: "a" },
    causes: ["preemptionPolicy FieldValueInvalid"],
  },
  {
    place: "/apis/apiextensions.k8s.io/v1/customresourcedefinitions",
    body: { metadata: { name: "things.example.com" }, spec: things },
    patch: { spec: { group: "a" } },
    causes: ["spec.group FieldValueInvalid", "spec.group FieldValueInvalid"],
  },
  {
    place: "/apis/apiextensions.k8s.io/v1/customresourcedefinitions",
    body: { metadata: { name: "things.example.com" }, spec: things },
    patch: { metadata: { generateName: "a" }, spec: { conversion: { webhook: {} } } },
    causes: [],
  },
  {
    place: "/api/v1/nodes",
    body: {},
    patch: { spec: { externalID: "a" } },
    causes: ["spec.externalID FieldValueForbidden"],
  },
  {
    place: core("services"),
    body: { spec: { ports: [{ port: 1 }] } },
    patch: { spec: { ipFamilies: [""] } },
    causes: ["spec.ipFamilies[0] FieldValueNotSupported"],
  },
  {
    place: "/apis/networking.k8s.io/v1/servicecidrs",
    body: { spec: { cidrs: ["10.0.0.0/24"] } },
    patch: { spec: { cidrs: [] } },
    causes: ["spec.cidrs FieldValueInvalid"],
  },
  {
    place: core("pods"),
    body: { spec: { containers: [container] } },
    patch: { spec: { affinity: {} } },
    causes: ["spec FieldValueForbidden"],
  },
  {
    place: "/apis/batch/v1/namespaces/default/jobs",
    body: {
      spec: { suspend: true, template: { spec: { ...template.spec, restartPolicy: "Never" } } },
    },
    patch: { spec: { template: { spec: { dnsConfig: {} } } } },
    causes: ["spec.template.spec FieldValueInvalid"],
  },
  {
    place: "/api/v1/persistentvolumes",
    body: { spec: volume },
    patch: { spec: { fc: {} } },
    causes: ["spec.fc FieldValueForbidden", "spec.persistentvolumesource FieldValueForbidden"],
  },
];

for (const { place, body, patch, causes } of UPDATES) {
  const kind = place.split("/").at(-1);
  apiTest(`update of ${kind}: causes for ${JSON.stringify(patch)}`, async (api) => {
    const made = await api.ask("POST", place, { metadata: { name: "a" }, ...body });
    assert.equal(made.status, 201, made.text);
    const { name } = made.json.metadata;
    const response = await api.ask("PATCH", `${place}/${name}?dryRun=All`, patch, MERGE);
    assert.equal(response.status, causes.length === 0 ? 200 : 422, response.text);
    assert.deepEqual([...new Set(causesOf(response.json))], [...new Set(causes)]);
  });
}

apiTest(
  "ReplicationController: an update has warnings about the replaced template",
  async (api) => {
    const url = core("replicationcontrollers");
    await api.ask("POST", url, { metadata: { name: "a" }, spec: { template } });
    const warningsAfter = async (terminationGracePeriodSeconds: number) => {
      const patch = { spec: { template: { spec: { terminationGracePeriodSeconds } } } };
      const { response: { headers } } = await api.ask("PATCH", `${url}/a`, patch, MERGE);
      return headers.filter((_, index) => headers[index - 1] === "warning");
    };
    assert.deepEqual(await warningsAfter(-1), []);
    assert.match((await warningsAfter(-2)).join(), /terminationGracePeriodSeconds: must be >= 0/);
  },
);

apiTest("update: a missing spec has the defaults of an empty one", async (api) => {
  const rows = [
    ["/apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers", "spec.maxReplicas", 2],
    ["/apis/rbac.authorization.k8s.io/v1/namespaces/default/rolebindings", "roleRef.apiGroup", 0],
    [
      "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies",
      "spec.failurePolicy",
      0,
    ],
    [
      "/apis/apiextensions.k8s.io/v1/customresourcedefinitions",
      "spec.conversion.strategy",
      0,
    ],
  ] as const;
  for (const [place, path, count] of rows) {
    const response = await api.ask("POST", place, { metadata: { name: "a" } });
    assert.equal(response.status, 422, response.text);
    const found = causesOf(response.json).filter((cause) => cause.startsWith(`${path} `));
    assert.equal(found.length, count, found.join());
  }
});

apiTest("a resourceVersion that is not a number: 400 for a list, otherwise 500", async (api) => {
  const url = `${core("configmaps")}/a`;
  await api.ask("POST", core("configmaps"), { metadata: { name: "a" } });
  const body = { metadata: { name: "a", resourceVersion: "x" }, data: { a: "b" } };
  const responses = [
    await api.ask("GET", `${core("configmaps")}?resourceVersion=x`),
    await api.ask("GET", `${core("configmaps")}?resourceVersion=x&watch=1`),
    await api.ask("GET", `${url}?resourceVersion=x`),
    await api.ask("PUT", url, body),
    await api.ask("PATCH", url, body, MERGE),
  ];
  assert.deepEqual(responses.map(({ status }) => status), [400, 500, 500, 500, 500]);
  for (const { json } of responses) assert.match(json.message, /parsing "x": invalid syntax$/);
  assert.equal((await api.ask("GET", url)).json.data, undefined);
});

apiTest(
  "NetworkPolicy: empty policyTypes get their default and keep the generation",
  async (api) => {
    const url = "/apis/networking.k8s.io/v1/namespaces/default/networkpolicies";
    const body = { metadata: { name: "a" }, spec: { podSelector: {}, policyTypes: [] } };
    await api.ask("POST", url, body);
    const { json } = await api.ask("PUT", `${url}/a`, body);
    assert.deepEqual([json.spec.policyTypes, json.metadata.generation], [["Ingress"], 1]);
  },
);
