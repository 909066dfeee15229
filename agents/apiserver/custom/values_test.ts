/**
 * Tests of custom resources with null, empty and default values: the stored and the returned
 * objects.
 */
import assert from "node:assert/strict";
import { decodeKey, encodeKey } from "../registry.ts";
import { apiTest, type RealApi } from "../../../tests/fakes/api_server.ts";
import {
  CRDS,
  define,
  definition,
  type Json,
  settled,
  widget,
  WIDGETS,
} from "../../../tests/fakes/widgets.ts";

const MERGE = { headers: { "content-type": "application/merge-patch+json" } };

/** Defines widgets with additional properties. */
const defineWith = (api: RealApi, properties: Json, status: Json = {}) =>
  define(
    api,
    definition((spec) => {
      const root = spec.versions[0].schema.openAPIV3Schema.properties;
      Object.assign(root.spec.properties, properties);
      Object.assign(root.status.properties, status);
    }),
  );

apiTest("custom resources: a status update drops nulls and sets defaults", async (api) => {
  await defineWith(
    api,
    {},
    {
      since: { type: "string", format: "date-time" },
      list: { type: "array", items: { type: "string" } },
      phase: { type: "string", default: "Pending" },
    },
  );
  const { json: made } = await api.ask("POST", WIDGETS, widget({ size: "small" }));
  const status = { replicas: 2, since: null, list: null };
  const put = await api.ask("PUT", `${WIDGETS}/w/status`, { ...made, status });
  assert.equal(put.status, 200, put.text);
  assert.deepEqual(put.json.status, { replicas: 2, phase: "Pending" });
  const patch = [{ op: "replace", path: "/status", value: status }];
  const patched = await api.ask("PATCH", `${WIDGETS}/w/status`, patch, {
    headers: { "content-type": "application/json-patch+json" },
  });
  assert.deepEqual(patched.json.status, { replicas: 2, phase: "Pending" }, patched.text);
});

apiTest("custom resources: a required field without a type can be null", async (api) => {
  const any = { "x-kubernetes-preserve-unknown-fields": true };
  const properties = { source: any, other: any, data: { type: "string" } };
  await defineWith(
    api,
    {},
    { result: { type: "object", required: ["source", "data"], properties } },
  );
  const { json: made } = await api.ask("POST", WIDGETS, widget({ size: "small" }));
  const put = (result: Json) =>
    api.ask("PUT", `${WIDGETS}/w/status`, { ...made, status: { result } });
  const typed = await put({ source: null, data: null });
  assert.equal(typed.status, 422, typed.text);
  assert.match(typed.json.message, /result\.data: Required value/);
  const untyped = await put({ source: null, other: null, data: "" });
  assert.equal(untyped.status, 200, untyped.text);
  assert.deepEqual(untyped.json.status.result, { source: null, data: "" });
});

apiTest("custom resources: an object with nested defaults can be scaled", async (api) => {
  await defineWith(api, {
    storage: { type: "object", properties: { size: { type: "string", default: "1Gi" } } },
  });
  await api.ask("POST", WIDGETS, widget({ size: "large", storage: {}, parts: [{ id: "a" }] }));
  const patched = await api.ask("PATCH", `${WIDGETS}/w/scale`, { spec: { replicas: 2 } }, MERGE);
  assert.equal(patched.status, 200, patched.text);
  const put = await api.ask("PUT", `${WIDGETS}/w/scale`, {
    ...patched.json,
    spec: { replicas: 3 },
  });
  assert.deepEqual([put.status, put.json.spec], [200, { replicas: 3 }], put.text);
  const { uid, ...metadata } = put.json.metadata;
  const other = { ...put.json, metadata: { ...metadata, uid: `${uid}x` } };
  assert.equal((await api.ask("PUT", `${WIDGETS}/w/scale`, other)).status, 409);
  const nameless = { ...put.json, metadata: {} };
  assert.equal((await api.ask("PUT", `${WIDGETS}/w/scale`, nameless)).status, 400);
});

apiTest("custom resources: a list can preserve unknown fields of its items", async (api) => {
  const item = { type: "object", properties: { n: { type: "object" } } };
  await defineWith(api, {
    open: { type: "array", "x-kubernetes-preserve-unknown-fields": true, items: item },
    closed: { type: "array", items: item },
  });
  const list = [{ a: 1, n: { b: 2 } }];
  const made = await api.ask("POST", WIDGETS, widget({ size: "small", open: list, closed: list }));
  assert.deepEqual(made.json.spec.open, [{ a: 1, n: {} }]);
  assert.deepEqual(made.json.spec.closed, [{ n: {} }]);
});

apiTest("custom resources: defaults are those of the storage version", async (api) => {
  const schemaOf = (size: Json) => ({
    openAPIV3Schema: {
      type: "object",
      properties: {
        spec: { type: "object", properties: { a: { type: "string" }, size } },
      },
    },
  });
  await define(
    api,
    definition((spec) => {
      const [first] = spec.versions;
      const common = { served: true, subresources: {}, selectableFields: undefined };
      spec.versions = [
        { ...first, ...common, schema: schemaOf({ type: "integer", default: 3 }) },
        {
          name: "v2",
          ...common,
          storage: false,
          schema: schemaOf({ type: "integer" }),
        },
      ];
    }),
  );
  const v2 = WIDGETS.replace("/v1/", "/v2/");
  const body = { ...widget({ a: "x" }), apiVersion: "example.com/v2" };
  const wanted = { a: "x", size: 3 };
  const dry = await api.ask("POST", `${v2}?dryRun=All`, body);
  assert.deepEqual(dry.json.spec, wanted, dry.text);
  const made = await api.ask("POST", v2, body);
  assert.deepEqual(made.json.spec, wanted, made.text);
  for (const path of [WIDGETS, v2]) {
    assert.deepEqual((await api.ask("GET", `${path}/w`)).json.spec, wanted);
  }
});

apiTest("custom resources: a body without apiVersion or kind is rejected", async (api) => {
  await defineWith(api, {});
  const { apiVersion, kind, ...rest } = widget({ size: "small" });
  const cases = [
    [{ apiVersion, ...rest }, 400],
    [{ kind, ...rest }, 400],
    [{ apiVersion, kind: "Other", ...rest }, 422],
    [{ apiVersion, kind, ...rest }, 201],
  ] as const;
  for (const [body, status] of cases) {
    const response = await api.ask("POST", WIDGETS, body);
    assert.equal(response.status, status, response.text);
  }
});

apiTest("custom resources: embedded objects have all metadata fields", async (api) => {
  const embedded = { type: "object", "x-kubernetes-embedded-resource": true };
  const open = { ...embedded, "x-kubernetes-preserve-unknown-fields": true };
  await defineWith(api, { inner: open });
  const inner = { apiVersion: "v1", kind: "Pod", metadata: { name: "p", other: 1 }, spec: {} };
  const { status, json } = await api.ask("POST", WIDGETS, widget({ size: "small", inner }));
  assert.equal(status, 201, json.message);
  assert.deepEqual(json.spec.inner.metadata, { name: "p" });
});

apiTest("custom resources: an integer has at most 64 bits", async (api) => {
  await defineWith(api, { count: { type: "integer" } });
  const create = (count: number) => api.ask("POST", WIDGETS, widget({ size: "small", count }));
  const { status, json } = await create(1e20);
  assert.equal(status, 422);
  assert.match(json.message, /spec\.count in body must be of type integer/);
  assert.equal((await create(2 ** 62)).status, 201);
});

apiTest("custom resources: a fraction in a status is also reported for `status`", async (api) => {
  await defineWith(api, {}, { count: { type: "integer" } });
  await api.ask("POST", WIDGETS, widget({ size: "small" }));
  const { json } = await api.ask("PATCH", `${WIDGETS}/w/status`, { status: { count: 1.5 } }, MERGE);
  const fields = json.details.causes.map(({ field }: Json) => field);
  // The last cause says that the widget's rules were not checked.
  assert.deepEqual(fields, ["status.count", "status", "<nil>"]);
});

const ruled = (format: string, ...rules: Json[]) => ({
  type: "string",
  format,
  "x-kubernetes-validations": rules,
});

apiTest("custom resources: rules read durations with days and words", async (api) => {
  await defineWith(api, { every: ruled("duration", { rule: "self == duration('36h')" }) });
  const create = (every: string) =>
    api.ask("POST", `${WIDGETS}?dryRun=All`, widget({ size: "small", every }));
  for (const every of ["36h", "1d12h", "1 Day, 720 minutes", "PT36H"]) {
    assert.equal((await create(every)).status, 201, every);
  }
  assert.match((await create("1d")).text, /failed rule/);
  for (const every of ["36", "soon", `${"9".repeat(19)}d`, "1d".repeat(129)]) {
    assert.match((await create(every)).text, /must be of type duration/);
  }
});

for (const optionalOldSelf of [false, true]) {
  const name = `a value from before its format can be replaced, optionalOldSelf ${optionalOldSelf}`;
  apiTest(`custom resources: ${name}`, async (api) => {
    await defineWith(api, { every: { type: "string" }, limit: { type: "string" } });
    await api.ask("POST", WIDGETS, widget({ size: "small", every: "soon", limit: "soon" }));
    const { json: crd } = await api.ask("GET", `${CRDS}/widgets.example.com`);
    const rule = optionalOldSelf ? "self >= oldSelf.orValue(self)" : "self >= oldSelf";
    const { properties } = crd.spec.versions[0].schema.openAPIV3Schema.properties.spec;
    properties.every = ruled("duration", { rule: "self > duration('1s')" });
    properties.limit = ruled("duration", { rule, optionalOldSelf: optionalOldSelf || undefined });
    assert.equal((await api.ask("PUT", `${CRDS}/widgets.example.com`, crd)).status, 200);
    await settled();

    const patch = (spec: Json) => api.ask("PATCH", `${WIDGETS}/w`, { spec }, MERGE);
    const compared = await patch({ limit: "1h" });
    assert.equal(compared.status, 422);
    assert.match(compared.text, /spec.limit.*Invalid duration format soon evaluating rule/);
    const replaced = await patch({ every: "1h", limit: null });
    assert.equal(replaced.status, 200, replaced.text);
  });
}

async function redefine(api: RealApi, change: (properties: Json) => void): Promise<void> {
  const { json: crd } = await api.ask("GET", `${CRDS}/widgets.example.com`);
  change(crd.spec.versions[0].schema.openAPIV3Schema.properties.spec.properties);
  const response = await api.ask("PUT", `${CRDS}/widgets.example.com`, crd);
  assert.equal(response.status, 200, response.text);
  await settled();
}

apiTest(
  "custom resources: an object that fails a new rule is updated with a warning",
  async (api) => {
    await defineWith(api, {});
    await api.ask("POST", WIDGETS, widget({ size: "small", tags: ["Old"] }));
    const rule = { rule: "self == self.lowerAscii()", message: "must be lower case" };
    await redefine(api, ({ tags }) => tags.items["x-kubernetes-validations"] = [rule]);
    const patch = async (path: string, body: Json) => {
      const { status, response: { headers } } = await api.ask("PATCH", WIDGETS + path, body, MERGE);
      return [status, ...headers.filter((_, at) => headers[at - 1] === "warning")];
    };
    const warned = [
      200,
      String.raw`299 - "spec.tags[0]: Invalid value: \"Old\": must be lower case"`,
    ];
    assert.deepEqual(await patch("/w", { spec: { replicas: 2 } }), warned);
    assert.deepEqual(await patch("/w/status", { status: { replicas: 2 } }), warned);
    assert.deepEqual(await patch("/w", { metadata: { finalizers: ["example.com/a"] } }), warned);
    assert.deepEqual(await patch("/w", { spec: { tags: ["Old", "new"] } }), [422]);
    assert.deepEqual(await patch("/w", { spec: { tags: ["new"] } }), [200]);
  },
);

apiTest(
  "custom resources: stored bytes are served unless the schema changes the object",
  async (api) => {
    await defineWith(api, { gone: { type: "string" }, part: { type: "object" } });
    const specs = { same: {}, pruned: { gone: "a" }, defaulted: { part: {} } };
    for (const [name, spec] of Object.entries(specs)) {
      await api.ask("POST", WIDGETS, widget({ size: "small", ...spec }, name));
    }
    await redefine(api, (properties) => {
      delete properties.gone;
      properties.part.properties = { id: { type: "integer", default: 1 } };
    });
    // No encoder writes this space.
    const everything = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
    const stored = await api.store.range({ kind: "range", ...everything });
    assert.ok(stored.kind === "range");
    const { key, value } = stored.kvs.find((kv) => decodeKey(kv.key).endsWith("/same"))!;
    const spaced = decodeKey(value).replace('"size":"small"', '"size": "small"');
    await api.store.put({ kind: "put", key, value: encodeKey(spaced) });
    assert.match((await api.ask("GET", `${WIDGETS}/same`)).text, /"size": "small"/);
    const plain = { size: "small", replicas: 1 };
    const wanted = [{ ...plain, part: { id: 1 } }, plain, plain];
    const { items } = (await api.ask("GET", WIDGETS)).json;
    assert.deepEqual(items.map(({ spec }: Json) => spec), wanted);
    const { body } = (await api.ask("GET", `${WIDGETS}?watch=1`)).response;
    assert.ok(body.kind === "stream");
    const events: Json[] = [];
    for await (const bytes of body.stream) {
      const lines = new TextDecoder().decode(bytes).split("\n").filter(Boolean);
      if (events.push(...lines.map((line) => JSON.parse(line))) === items.length) break;
    }
    body.stream.close();
    assert.deepEqual(events.map(({ object }) => object), items);
  },
);

apiTest("custom resources: an apply stores the null of a nullable field", async (api) => {
  const list = { type: "array", items: { type: "string" }, "x-kubernetes-list-type": "set" };
  await defineWith(api, { list: { ...list, nullable: true } });
  const apply = async (spec: Json) => {
    const headers = { "content-type": "application/apply-patch+yaml" };
    const body = widget({ size: "small", ...spec });
    return (await api.ask("PATCH", `${WIDGETS}/w?fieldManager=git`, body, { headers })).json.spec;
  };
  const wanted = { size: "small", replicas: 1, maybe: null, list: null };
  assert.deepEqual(await apply({ maybe: null, list: null, name: null }), wanted);
  await apply({ maybe: "a", list: null });
  assert.deepEqual(await apply({ maybe: null, list: null }), wanted);
});

apiTest("custom resources: a create owns an atomic item of a map list as a whole", async (api) => {
  const properties = { id: { type: "string" }, size: { type: "integer" } };
  const items = { type: "object", required: ["id"], properties, "x-kubernetes-map-type": "atomic" };
  const keyed = { "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["id"] };
  await defineWith(api, { refs: { type: "array", items, ...keyed } });
  const body = widget({ size: "small", refs: [{ id: "a", size: 1 }] });
  const [{ fieldsV1 }] = (await api.ask("POST", WIDGETS, body)).json.metadata.managedFields;
  assert.deepEqual(fieldsV1["f:spec"]["f:refs"], { ".": {}, 'k:{"id":"a"}': {} });
});
