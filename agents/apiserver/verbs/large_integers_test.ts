/** Tests that integers beyond 2^53 keep their digits through all verbs, formats and restarts. */
import assert from "node:assert/strict";
import {
  apiTest,
  type RealApi,
  startRealApi,
  type TestResponse,
} from "../../../tests/fakes/api_server.ts";
import { define, definition, type Json, widget, WIDGETS } from "../../../tests/fakes/widgets.ts";
import { exactInteger } from "../../api/large_integers.ts";
import { decodeObject } from "../../api/schema/protobuf.ts";
import { encodeObject } from "../../api/schema/protobuf_encode.ts";
import { pods } from "../../api/resources.ts";

const PODS = "/api/v1/namespaces/default/pods";
const TEMPLATES = "/api/v1/namespaces/default/podtemplates";
const PROTOBUF = "application/vnd.kubernetes.protobuf";
/** Neighbours that round to the same number. */
const [MAX, BELOW_MAX] = [2n ** 63n - 1n, 2n ** 63n - 2n].map((one) => exactInteger(one) as bigint);

const sentAs = (type: string) => ({ headers: { "content-type": type } });
const podSpec = (seconds: bigint) => ({
  containers: [{ name: "c", image: "i" }],
  terminationGracePeriodSeconds: seconds,
});

function assertHas({ status, text }: TestResponse, integer: bigint): void {
  assert.ok(status < 300, text);
  assert.match(text, new RegExp(`[:[] ?${integer}\\b(?!")`));
}

interface Subject {
  readonly path: string;
  readonly make: (integer: bigint) => Json;
  readonly pointer: string;
  readonly patchTypes: readonly string[];
}

const TEMPLATE: Subject = {
  path: TEMPLATES,
  make: (integer) => ({
    apiVersion: "v1",
    kind: "PodTemplate",
    metadata: { name: "w" },
    template: { spec: podSpec(integer) },
  }),
  pointer: "/template/spec/terminationGracePeriodSeconds",
  patchTypes: ["merge-patch+json", "strategic-merge-patch+json", "apply-patch+yaml"],
};

const WIDGET: Subject = {
  path: WIDGETS,
  make: (count) => widget({ count }),
  pointer: "/spec/count",
  patchTypes: ["merge-patch+json", "apply-patch+yaml"],
};

function defineWidgets(api: RealApi, count: Json = {}): Promise<TestResponse> {
  const spec = { type: "object", properties: { count: { type: "integer", ...count } } };
  return define(
    api,
    definition(({ versions: [version] }) => {
      version.schema.openAPIV3Schema.properties = { spec };
      version.additionalPrinterColumns = [{ name: "N", type: "integer", jsonPath: ".spec.count" }];
      delete version.subresources;
      delete version.selectableFields;
    }),
  );
}

async function checkVerbs(api: RealApi, { path, make, pointer, patchTypes }: Subject) {
  const own = `${path}/w`;
  let integer = MAX;
  assertHas(await api.ask("POST", path, make(integer)), integer);
  const { metadata } = (await api.ask("GET", own)).json;
  assertHas(await api.ask("PUT", own, { ...make(--integer), metadata }), integer);
  for (const type of patchTypes) {
    const query = type.startsWith("apply") ? "?fieldManager=m&force=true" : "";
    const options = sentAs(`application/${type}`);
    assertHas(await api.ask("PATCH", own + query, make(--integer), options), integer);
  }
  const patch = (op: string, value: bigint) =>
    api.ask("PATCH", own, [{ op, path: pointer, value }], sentAs("application/json-patch+json"));
  assertHas(await patch("replace", --integer), integer);
  assert.equal((await patch("test", integer + 1n)).status, 422);
  assertHas(await patch("test", integer), integer);
  await checkReads(api, path, integer);
  const restarted = await startRealApi({ store: api.store });
  try {
    await checkReads(restarted, path, integer);
    const labels = { metadata: { labels: { a: "b" } } };
    const merge = sentAs("application/merge-patch+json");
    assertHas(await restarted.ask("PATCH", own, labels, merge), integer);
  } finally {
    await restarted.close();
  }
}

async function checkReads(api: RealApi, path: string, integer: bigint): Promise<void> {
  for (const url of [path, `${path}/w`, `${path}/w?pretty=true`]) {
    for (const accept of ["application/json", "application/yaml"]) {
      assertHas(await api.ask("GET", url, undefined, { headers: { accept } }), integer);
    }
  }
  const watch = await api.ask("GET", `${path}?watch=true`);
  const { body } = watch.response;
  assert.ok(body.kind === "stream");
  for await (const bytes of body.stream) {
    assertHas({ ...watch, text: new TextDecoder().decode(bytes) }, integer);
    break;
  }
  body.stream.close();
}

apiTest("large integers: exact in a built-in kind", (api) => checkVerbs(api, TEMPLATE));

apiTest("large integers: exact in a custom resource", async (api) => {
  await defineWidgets(api);
  await checkVerbs(api, WIDGET);
});

apiTest("large integers: exact in bodies of YAML and protobuf", async (api) => {
  const pod = { apiVersion: "v1", kind: "Pod", metadata: { name: "p" }, spec: podSpec(MAX) };
  const yaml = `# ${"long ".repeat(2000)}\n${JSON.stringify(pod)}`;
  for (const body of [yaml, yaml.replaceAll("long ", "")]) {
    assertHas(await api.ask("POST", `${PODS}?dryRun=All`, body, sentAs("application/yaml")), MAX);
  }
  const headers = { "content-type": PROTOBUF, accept: PROTOBUF };
  const body = encodeObject(pods.typeName, pod);
  const { response } = await api.ask("POST", `${PODS}?dryRun=All`, body, { headers });
  assert.ok(response.body.kind === "bytes");
  const decoded = decodeObject(response.body.bytes);
  assert.ok(decoded.kind === "ok");
  assert.equal(decoded.value.spec.terminationGracePeriodSeconds, MAX);
});

apiTest("large integers: schemas, rules and columns use the exact value", async (api) => {
  const rule = { rule: `self != ${BELOW_MAX}` };
  await defineWidgets(api, { default: MAX, multipleOf: 7, "x-kubernetes-validations": [rule] });
  assertHas(await api.ask("POST", WIDGETS, widget({})), MAX);
  const accept = "application/json;as=Table;v=v1;g=meta.k8s.io";
  const table = await api.ask("GET", WIDGETS, undefined, { headers: { accept } });
  assert.ok(table.text.includes(`"cells":["w",${MAX}]`), table.text);
  const rejected = await api.ask("POST", WIDGETS, widget({ count: BELOW_MAX }, "x"));
  assert.match(rejected.json.message, new RegExp(`${BELOW_MAX}: .* multiple of 7.*failed rule`));
  const beyond = await api.ask("POST", WIDGETS, widget({ count: MAX + 1n }, "x"));
  assert.match(beyond.json.message, /must be of type integer/);
});

apiTest("large integers: one that exceeds its field's type is rejected", async (api) => {
  for (const spec of [podSpec(MAX + 1n), { ...podSpec(1n), priority: MAX }]) {
    const { json } = await api.ask("POST", PODS, { metadata: { name: "p" }, spec });
    assert.match(json.message, /cannot unmarshal number \d+ into Go struct field/);
  }
});

apiTest(
  "large integers: a grace period of any length gives a valid time of deletion",
  async (api) => {
    for (const seconds of [MAX, 10n ** 15n]) {
      const name = `p${seconds}`;
      await api.ask("POST", PODS, {
        metadata: { name },
        spec: { ...podSpec(seconds), nodeName: "n" },
      });
      const { json, text } = await api.ask("DELETE", `${PODS}/${name}`);
      assert.match(json.metadata.deletionTimestamp, /^\d{4}-/);
      assert.ok(text.includes(`"deletionGracePeriodSeconds":${seconds}`), text);
    }
  },
);
