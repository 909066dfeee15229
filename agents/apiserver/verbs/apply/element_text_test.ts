/** Tests of the spelling of keys and values in managed fields, which is that of kube-apiserver. */
import assert from "node:assert/strict";
import { apiTest, type RealApi, storeObject } from "../../../../tests/fakes/api_server.ts";

const PATH = "/api/v1/namespaces/default/podtemplates/t";
const NAME = "a<b>&c";
const KEY = String.raw`k:{"name":"a\u003cb\u003e\u0026c"}`;

const template = (env: readonly object[]) => ({
  apiVersion: "v1",
  kind: "PodTemplate",
  metadata: { name: "t", namespace: "default" },
  template: { spec: { containers: [{ name: "c", image: "i", env }] } },
});

const apply = (api: RealApi, manager: string, env: readonly object[]) =>
  api.ask("PATCH", `${PATH}?fieldManager=${manager}`, template(env), {
    headers: { "content-type": "application/apply-patch+yaml" },
  });

// deno-lint-ignore no-explicit-any
const keysOf = ({ metadata }: any) =>
  Object.keys(
    metadata.managedFields[0]
      .fieldsV1["f:template"]["f:spec"]["f:containers"]['k:{"name":"c"}']["f:env"],
  ).filter((element) => element !== ".");

apiTest("managed fields: keys have Go's escapes after a create and an apply", async (api) => {
  const env = [{ name: NAME }, { name: "z\\b" }];
  const expected = [KEY, String.raw`k:{"name":"z\\b"}`];
  const url = `${PATH.slice(0, -2)}?dryRun=All&fieldManager=m`;
  assert.deepEqual(keysOf((await api.ask("POST", url, template(env))).json), expected);
  assert.deepEqual(keysOf((await apply(api, "m", env)).json), expected);
});

apiTest("managed fields: keys that were stored without escapes keep their owner", async (api) => {
  const { json } = await apply(api, "first", [{ name: NAME, value: "1" }]);
  const old = JSON.stringify(json)
    .replace(JSON.stringify(KEY), JSON.stringify(`k:{"name":"${NAME}"}`));
  assert.notDeepEqual(keysOf(JSON.parse(old)), [KEY]);
  await storeObject(api, "podtemplates/default/t", JSON.parse(old));
  const conflict = await apply(api, "second", [{ name: NAME, value: "2" }]);
  assert.equal(conflict.status, 409, conflict.text);
  assert.ok(conflict.json.message.includes(`.env[name="${NAME}"].value`), conflict.text);
  const pruned = await apply(api, "first", [{ name: "other" }]);
  assert.deepEqual(pruned.json.template.spec.containers[0].env, [{ name: "other" }]);
});

apiTest("managed fields: an update takes a key that was stored without escapes", async (api) => {
  const { json } = await apply(api, "first", [{ name: NAME, value: "1" }]);
  const old = JSON.stringify(json)
    .replace(JSON.stringify(KEY), JSON.stringify(`k:{"name":"${NAME}"}`));
  await storeObject(api, "podtemplates/default/t", JSON.parse(old));
  const url = `${PATH}?fieldManager=second`;
  const updated = await api.ask("PUT", url, template([{ name: NAME, value: "2" }]));
  const { fieldsV1 } = updated.json.metadata.managedFields[0];
  const { "f:env": env } = fieldsV1["f:template"]["f:spec"]["f:containers"]['k:{"name":"c"}'];
  assert.deepEqual(env, { [KEY]: { ".": {}, "f:name": {} } });
});
