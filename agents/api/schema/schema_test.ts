/** Tests of the field tables and the code that reads them. */
import assert from "node:assert/strict";
import fc from "fast-check";
import {
  certificateSigningRequests,
  deployments,
  pods,
  resources,
  virtualResources,
} from "../resources.ts";
import { findDuplicates } from "./duplicates.ts";
import { mustTypeInfo } from "./fields.ts";
import { parseGoTypes } from "../../../tests/tools/schema/parse_go.ts";
import { buildOpenApiV2, joinV2Members } from "./openapi_v2.ts";
import { buildOpenApiV3, openApiV3Url, openApiV3Versions } from "./openapi_v3.ts";
import { decodeEnvelope, decodeMessage, decodeObject } from "./protobuf.ts";
import { encodeObject } from "./protobuf_encode.ts";
import { checkDecoded } from "./strict.ts";

const POD = pods.typeName;

const SAMPLE = {
  apiVersion: "v1",
  kind: "Pod",
  metadata: {
    name: "p",
    creationTimestamp: "2026-01-02T03:04:05Z",
    labels: { app: "wéb" },
    managedFields: [{ manager: "m", fieldsV1: { "f:spec": {} } }],
  },
  spec: {
    containers: [{
      name: "c",
      resources: { limits: { cpu: "500m", memory: "1Gi" } },
      ports: [{ containerPort: 80 }],
      livenessProbe: { httpGet: { port: "http" }, periodSeconds: 5 },
      readinessProbe: { tcpSocket: { port: 8080 } },
      securityContext: { runAsNonRoot: false },
    }],
    volumes: [{ name: "v", secret: { secretName: "s", defaultMode: 420 } }],
    terminationGracePeriodSeconds: 0,
  },
};

Deno.test("protobuf: an object survives a round trip, with inline and special types", () => {
  const decoded = decodeObject(encodeObject(POD, SAMPLE));
  assert.deepEqual(decoded, { kind: "ok", value: { ...SAMPLE, status: {} } });
});

Deno.test("protobuf: text of any length and script survives a round trip", () => {
  const words = fc.string({ unit: "grapheme", maxLength: 300 });
  fc.assert(fc.property(words, words, (key, value) => {
    const metadata = { name: "p", labels: JSON.parse(JSON.stringify({ [`k${key}`]: value })) };
    const object = { apiVersion: "v1", kind: "Pod", metadata };
    const decoded = decodeObject(encodeObject(POD, object));
    assert.ok(decoded.kind === "ok");
    assert.deepEqual(decoded.value.metadata, metadata);
  }));
});

Deno.test("protobuf: truncated and changed bytes are decoded or rejected without an exception", () => {
  const bytes = encodeObject(POD, SAMPLE);
  for (let length = 0; length < bytes.length; length++) decodeObject(bytes.slice(0, length));
  const place = fc.nat(bytes.length - 1);
  fc.assert(fc.property(place, fc.integer({ min: 0, max: 255 }), (at, value) => {
    const damaged = bytes.slice();
    damaged[at] = value;
    decodeObject(damaged);
  }));
  fc.assert(fc.property(fc.uint8Array({ maxLength: 64 }), (noise) => {
    decodeMessage(POD, noise);
    decodeEnvelope(noise);
  }));
  assert.equal(decodeObject(bytes.slice(0, bytes.length - 3)).kind, "malformed");
});

Deno.test("protobuf: the error for an unknown kind names it", () => {
  const bytes = encodeObject(POD, { ...SAMPLE, kind: "Pad" });
  assert.deepEqual(decodeObject(bytes), {
    kind: "malformed",
    message: 'no kind "Pad" is registered for version "v1"',
  });
});

Deno.test("decoding: removes nulls and empty values, and normalises quantities", () => {
  const checked = checkDecoded(POD, {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name: "p", creationTimestamp: null, labels: {} },
    spec: {
      containers: [{ name: "c", env: [], resources: { limits: { cpu: 0.5, memory: "1024Mi" } } }],
      terminationGracePeriodSeconds: 0,
      nodeName: "",
    },
    status: {},
  });
  assert.deepEqual(checked, {
    kind: "ok",
    value: {
      apiVersion: "v1",
      kind: "Pod",
      metadata: { name: "p" },
      spec: {
        containers: [{ name: "c", resources: { limits: { cpu: "500m", memory: "1Gi" } } }],
        terminationGracePeriodSeconds: 0,
      },
      status: {},
    },
    unknown: [],
  });
});

Deno.test("decoding: null in a list of strings is an empty string, also if the list is a named type", () => {
  const { typeName } = certificateSigningRequests;
  const checked = checkDecoded(typeName, { spec: { groups: [null], extra: { k: [null, "a"] } } });
  assert.ok(checked.kind === "ok");
  assert.deepEqual(checked.value.spec, { groups: [""], extra: { k: ["", "a"] } });
  assert.equal(checkDecoded(typeName, { spec: { extra: { k: [1] } } }).kind, "error");
});

Deno.test("decoding: reports and removes unknown fields", () => {
  const value = { metadata: {}, spec: { foo: 1, containers: [{ nam: "x" }] } };
  const checked = checkDecoded(POD, value);
  assert.equal(checked.kind, "ok");
  if (checked.kind !== "ok") return;
  assert.deepEqual(checked.unknown, [
    'unknown field "spec.foo"',
    'unknown field "spec.containers[0].nam"',
  ]);
  assert.deepEqual(checked.value, { metadata: {}, spec: { containers: [{}] } });
});

Deno.test("decoding: rejects wrong types with the messages of Go's decoder", () => {
  const cases: readonly [string, unknown, string][] = [
    [
      deployments.typeName,
      { spec: { replicas: "3" } },
      "json: cannot unmarshal string into Go struct field DeploymentSpec.spec.replicas " +
      "of type int32",
    ],
    [
      deployments.typeName,
      { spec: { replicas: 1.5 } },
      "json: cannot unmarshal number 1.5 into Go struct field DeploymentSpec.spec.replicas " +
      "of type int32",
    ],
    [
      deployments.typeName,
      { spec: { template: { spec: { containers: [{ image: 1 }] } } } },
      "json: cannot unmarshal number into Go struct field " +
      "Container.spec.template.spec.containers.image of type string",
    ],
    [
      POD,
      { spec: { containers: {} } },
      "json: cannot unmarshal object into Go struct field PodSpec.spec.containers " +
      "of type []v1.Container",
    ],
    [
      POD,
      { metadata: { labels: { a: 1 } } },
      "json: cannot unmarshal number into Go struct field ObjectMeta.metadata.labels " +
      "of type string",
    ],
    [POD, [], "json: cannot unmarshal array into Go value of type v1.Pod"],
  ];
  for (const [typeName, value, message] of cases) {
    assert.deepEqual(checkDecoded(typeName, value), { kind: "error", message });
  }
  const quantity = { spec: { containers: [{ resources: { limits: { cpu: "x" } } }] } };
  const refused = checkDecoded(POD, quantity);
  assert.ok(refused.kind === "error" && /quantities must match/.test(refused.message));
});

Deno.test("decoding: no JSON value causes an exception", () => {
  fc.assert(fc.property(fc.jsonValue({ maxDepth: 4 }), (value) => {
    checkDecoded(POD, structuredClone(value));
    checkDecoded(POD, { metadata: structuredClone(value), spec: { containers: value } });
  }));
});

Deno.test("duplicate keys: found with their paths", () => {
  const cases: readonly [string, readonly string[]][] = [
    ['{"a":1,"a":2}', ['duplicate field "a"']],
    ['{"spec":{"x":[{"n":1,"n":2}]}}', ['duplicate field "spec.x[0].n"']],
    ['{"a":{"b":1},"c":{"b":1}}', []],
    ['{"a":"{\\"a\\":1}","b":["a","a"]}', []],
    ['{"\\u0061":1,"a":2}', ['duplicate field "a"']],
    ['{"a":{"b":1.0},"a":{"b":1.0}}', ['duplicate field "a"']],
    ['{"a":1}\n', []],
  ];
  for (const [text, expected] of cases) {
    assert.deepEqual(findDuplicates(text, JSON.parse(text)), expected, text);
  }
});

Deno.test("duplicate keys: none reported for unique keys, in any formatting", () => {
  fc.assert(fc.property(fc.jsonValue(), fc.constantFrom("", " ", "\t"), (value, indent) => {
    const text = JSON.stringify(value, null, indent);
    assert.deepEqual(findDuplicates(text, JSON.parse(text)), []);
  }));
});

Deno.test("field tables: contain keys, field numbers and inline fields", () => {
  const container = mustTypeInfo("io.k8s.api.core.v1.Container");
  const ports = container.byName.get("ports");
  assert.deepEqual(
    [ports?.number, ports?.mergeKey, ports?.listType, ports?.listKeys],
    [6, "containerPort", "map", ["containerPort", "protocol"]],
  );
  const volume = mustTypeInfo("io.k8s.api.core.v1.Volume");
  assert.equal(volume.byName.get("emptyDir")?.kind, "message");
  assert.equal(volume.byName.has("VolumeSource"), false);
});

Deno.test("field tables: every resource and subresource with a body has a type", () => {
  const optionKinds = /Options$/;
  for (const row of [...resources, ...virtualResources]) {
    mustTypeInfo(row.typeName);
    for (const part of row.subresources) {
      if (!optionKinds.test(part.kind)) mustTypeInfo(part.typeName);
    }
  }
});

Deno.test("generator: reads fields, markers and enumerations", () => {
  const types = parseGoTypes(
    [
      "// +enum",
      "type Color string",
      "const (",
      '\tRed Color = "Red"',
      ")",
      "type Thing struct {",
      '\tmetav1.TypeMeta `json:",inline"`',
      "\t// +optional",
      "\t// +listType=map",
      "\t// +listMapKey=name",
      '\tParts []Part `json:"parts,omitempty" patchStrategy:"merge" patchMergeKey:"name" ' +
      'protobuf:"bytes,3,rep,name=parts"`',
      "}",
    ].join("\n"),
    "core.v1",
  );
  assert.deepEqual([...types.get("Color")!.constants.values()], ['"Red"']);
  const thing = types.get("Thing");
  assert.equal(thing?.isKind, true);
  assert.equal(thing?.fields[0].number, 3);
  assert.deepEqual(thing?.fields[0].markers.get("patchMergeKey"), ["name"]);
  assert.deepEqual(thing?.fields[0].markers.get("listMapKey"), ["name"]);
});

// deno-lint-ignore no-explicit-any
type Document = any;

Deno.test("OpenAPI v3: has the fields that kubectl reads: fieldValidation on PATCH, merge keys, references", () => {
  const document: Document = buildOpenApiV3(resources, { group: "apps", version: "v1" });
  const patch = document.paths["/apis/apps/v1/namespaces/{namespace}/deployments/{name}"].patch;
  assert.deepEqual(patch["x-kubernetes-group-version-kind"], {
    group: "apps",
    kind: "Deployment",
    version: "v1",
  });
  assert.equal(patch["x-kubernetes-action"], "patch");
  assert.ok(patch.parameters.some((item: Document) => item.name === "fieldValidation"));
  assert.ok(!JSON.stringify(document).includes(":[]"), "Go's types would drop an empty list");
  const spec = document.components.schemas["io.k8s.api.core.v1.PodSpec"].properties;
  assert.equal(spec.containers["x-kubernetes-patch-merge-key"], "name");
  assert.deepEqual(spec.containers["x-kubernetes-list-map-keys"], ["name"]);
  const schemas = new Set(Object.keys(document.components.schemas));
  for (const [, name] of JSON.stringify(document).matchAll(/"#\/components\/schemas\/([^"]+)"/g)) {
    assert.ok(schemas.has(name), `${name} is referred to and described`);
  }
});

Deno.test("OpenAPI v3: the index has a new hash if the document changes", () => {
  const versions = openApiV3Versions(resources).map((version) => version.path);
  assert.ok(versions.includes("api/v1") && versions.includes("apis/apps/v1"));
  const url = (text: string) => openApiV3Url("api/v1", text);
  assert.match(url("a"), /^\/openapi\/v3\/api\/v1\?hash=[0-9A-F]{16}$/);
  assert.notEqual(url("a"), url("b"));
});

Deno.test("OpenAPI v2: the document is complete, and its protobuf begins with the version", () => {
  const document: Document = buildOpenApiV2(resources);
  const names = new Set(Object.keys(document.definitions));
  for (const [, name] of JSON.stringify(document).matchAll(/"#\/definitions\/([^"]+)"/g)) {
    assert.ok(names.has(name), name);
  }
  const [bytes] = joinV2Members(document, { paths: [], definitions: [] });
  assert.equal(new TextDecoder().decode(bytes.subarray(2, 5)), "2.0");
});
