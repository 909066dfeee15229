/**
 * Tests of custom resources in discovery and OpenAPI, and of their definitions. Expected: the
 * responses of Kubernetes 1.36 for the same definitions.
 */
import assert from "node:assert/strict";
import { apiTest, type RealApi } from "../../../tests/fakes/api_server.ts";
import {
  conditions,
  CRDS,
  define,
  definition,
  type Json,
  widget,
  WIDGETS,
} from "../../../tests/fakes/widgets.ts";

const GROUP = "example.com";

async function documentsOf(api: RealApi): Promise<readonly [v2: Json, v3: Json]> {
  const v2 = (await api.ask("GET", "/openapi/v2")).json;
  return [v2, (await api.ask("GET", `/openapi/v3/apis/${GROUP}/v1`)).json];
}

apiTest("OpenAPI: lists have schemas, and operations have unique IDs", async (api) => {
  const listKind = "WidgetCollection";
  await define(api, definition((spec) => spec.names.listKind = listKind));
  const [v2, v3] = await documentsOf(api);
  const name = `com.example.v1.${listKind}`;
  for (const schema of [v2.definitions[name], v3.components.schemas[name]]) {
    assert.deepEqual(schema["x-kubernetes-group-version-kind"], [
      { group: GROUP, version: "v1", kind: listKind },
    ]);
    assert.deepEqual(schema.required, ["items"]);
    assert.match(schema.properties.items.items.$ref, /com\.example\.v1\.Widget$/);
    assert.deepEqual(schema["x-kubernetes-selectable-fields"], [{ fieldPath: "spec.size" }]);
  }
  const listed = v3.paths[WIDGETS.replace("default", "{namespace}")].get.responses[200];
  assert.deepEqual(listed.content["application/json"].schema, {
    $ref: `#/components/schemas/${name}`,
  });
  const collection = v2.paths[WIDGETS.replace("default", "{namespace}")];
  assert.deepEqual(Object.keys(collection.post.responses), ["200", "201", "202", "401"]);
  assert.deepEqual(Object.keys(collection.get.responses), ["200", "401"]);
  assert.equal((await api.ask("GET", WIDGETS)).json.kind, listKind);
  const ids = Object.values<Json>(v2.paths).flatMap((item) =>
    Object.values<Json>(item).map(({ operationId }) => operationId).filter(Boolean)
  );
  assert.equal(new Set(ids).size, ids.length);
  for (
    const id of [
      "deleteExampleComV1CollectionNamespacedWidget",
      "readExampleComV1NamespacedWidgetStatus",
      "listRbacAuthorizationV1ClusterRole",
      "connectCoreV1GetNamespacedPodExec",
    ]
  ) assert.ok(ids.includes(id), id);
});

apiTest("OpenAPI v2: nullable and open fields have no type", async (api) => {
  const parts = {
    maybe: { type: "string", nullable: true, default: "a" },
    open: {
      type: "object",
      "x-kubernetes-preserve-unknown-fields": true,
      properties: { a: { type: "string" } },
    },
    plain: { type: "string", default: "b" },
  };
  await define(
    api,
    definition((spec) => {
      const { properties } = spec.versions[0].schema.openAPIV3Schema;
      properties.more = { type: "object", required: ["maybe", "plain"], properties: parts };
    }),
  );
  const [v2, v3] = await documentsOf(api);
  assert.deepEqual(v2.definitions["com.example.v1.Widget"].properties.more, {
    type: "object",
    required: ["plain"],
    properties: {
      maybe: {},
      open: { "x-kubernetes-preserve-unknown-fields": true },
      plain: { type: "string" },
    },
  });
  const { more } = v3.components.schemas["com.example.v1.Widget"].properties;
  assert.deepEqual(more.properties, parts);
});

apiTest("OpenAPI v2: an object with any fields has no properties", async (api) => {
  const open = "x-kubernetes-preserve-unknown-fields";
  await define(api, definition((spec) => spec.versions[0].schema.openAPIV3Schema[open] = true));
  const [v2, v3] = await documentsOf(api);
  const { type, properties } = v2.definitions["com.example.v1.Widget"];
  assert.deepEqual([type, properties], ["object", undefined]);
  assert.ok("spec" in v3.components.schemas["com.example.v1.Widget"].properties);
});

apiTest("discovery: storageVersionHash is set for the resource", async (api) => {
  await define(api);
  const { resources } = (await api.ask("GET", `/apis/${GROUP}/v1`)).json;
  const hashes = Object.fromEntries(
    resources.map((one: Json) => [one.name, one.storageVersionHash]),
  );
  assert.match(hashes.widgets, /^[A-Za-z0-9+/]{11}=$/);
  assert.equal(hashes["widgets/status"], undefined);
});

apiTest("custom resources: a protected group needs the approval annotation", async (api) => {
  const key = "api-approved.kubernetes.io";
  const cases = [
    ["https://github.com/kubernetes/enhancements/pull/1", "True ApprovedAnnotation"],
    ["unapproved, experimental", "False UnapprovedAnnotation"],
  ];
  for (const [index, [approval, expected]] of cases.entries()) {
    const made = definition((spec) => {
      spec.group = `g${index}.k8s.io`;
      spec.names = { plural: "widgets", kind: "Widget" };
    });
    made.metadata = { name: `widgets.g${index}.k8s.io`, annotations: { [key]: approval } };
    const { json } = await define(api, made);
    assert.equal(conditions(json).KubernetesAPIApprovalPolicyConformant, expected);
  }
  const unsaid = definition((spec) => spec.group = "x.k8s.io");
  unsaid.metadata = { name: "widgets.x.k8s.io" };
  const refused = await api.ask("POST", CRDS, unsaid);
  assert.equal(refused.status, 422);
  assert.match(refused.json.message, /protected groups must have approval annotation/);
});

apiTest("printer columns: the first selected value is shown", async (api) => {
  const column = { name: "Part", type: "string", jsonPath: ".spec.parts[*].id" };
  await define(api, definition((spec) => spec.versions[0].additionalPrinterColumns = [column]));
  await api.ask("POST", WIDGETS, widget({ size: "small", parts: [{ id: "a" }, { id: "b" }] }));
  const headers = { accept: "application/json;as=Table;v=v1;g=meta.k8s.io" };
  const { json } = await api.ask("GET", WIDGETS, undefined, { headers });
  assert.deepEqual(json.rows[0].cells, ["w", "a"]);
});

apiTest("custom resources: columns get no defaults, managedFields omit the name", async (api) => {
  const column = { name: "Size", type: "string", jsonPath: ".spec.size" };
  const { json } = await define(
    api,
    definition((spec) => spec.versions[0].additionalPrinterColumns = [column]),
  );
  assert.deepEqual(json.spec.versions[0].additionalPrinterColumns, [column]);
  const made = await api.ask("POST", `${WIDGETS}?fieldManager=ann`, widget({ size: "small" }));
  const [{ fieldsV1 }] = made.json.metadata.managedFields;
  assert.deepEqual(Object.keys(fieldsV1), ["f:spec"]);
});
