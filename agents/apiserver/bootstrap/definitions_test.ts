/** Tests of the work for many CustomResourceDefinitions, also deleted ones that wait for finalizers. */
import assert from "node:assert/strict";
import { apiTest, type RealApi } from "../../../tests/fakes/api_server.ts";
import { CRDS } from "../../../tests/fakes/widgets.ts";
import { settle } from "../../machine/manual_clock.ts";
import { ResourceCache } from "../cache/resource_cache.ts";

const MERGE = { headers: { "content-type": "application/merge-patch+json" } };
const objectsOf = (index: number, group = "example.com") =>
  `/apis/${group}/v1/namespaces/default/k${index}s`;

/** Creates a definition and one object with a finalizer. */
async function define(api: RealApi, index: number, group = "example.com"): Promise<void> {
  const schema = { openAPIV3Schema: { type: "object" } };
  await api.ask("POST", CRDS, {
    metadata: { name: `k${index}s.${group}` },
    spec: {
      group,
      scope: "Namespaced",
      names: { plural: `k${index}s`, kind: `K${index}` },
      versions: [{ name: "v1", served: true, storage: true, schema }],
    },
  });
  await settle();
  const created = await api.ask("POST", objectsOf(index, group), {
    apiVersion: `${group}/v1`,
    kind: `K${index}`,
    metadata: { name: "a", finalizers: ["example.com/cleanup"] },
  });
  assert.equal(created.status, 201, created.text);
}

async function passSecond(api: RealApi): Promise<void> {
  api.clock.advance(1_000);
  await settle();
}

const countDefinitions = async (api: RealApi) => (await api.ask("GET", CRDS)).json.items.length;

for (const count of [1, 2, 100]) {
  apiTest(`definitions: ${count} that wait for finalizers need one timer`, async (api) => {
    const indexes = Array.from({ length: count }, (_, index) => index);
    for (const index of indexes) await define(api, index);
    const idle = api.clock.pending;
    await api.ask("DELETE", CRDS);
    await settle();
    const { revision } = api.store;
    for (let second = 0; second < 5; second++) {
      assert.equal(api.clock.pending, idle + 1);
      await passSecond(api);
    }
    assert.equal(api.store.revision, revision);
    assert.equal(await countDefinitions(api), count);
    for (const index of indexes) {
      await api.ask("PATCH", `${objectsOf(index)}/a`, { metadata: { finalizers: null } }, MERGE);
    }
    await passSecond(api);
    assert.equal(await countDefinitions(api), 0);
    assert.equal(api.clock.pending, idle);
  });
}

apiTest("definitions: a deletion continues after a failure of the store", async (api) => {
  await define(api, 0);
  await api.ask("DELETE", CRDS);
  await settle();
  await api.ask("PATCH", `${objectsOf(0)}/a`, { metadata: { finalizers: null } }, MERGE);
  api.store.failWith = { kind: "timeout" };
  await passSecond(api);
  api.store.failWith = null;
  assert.equal(await countDefinitions(api), 1);
  await passSecond(api);
  assert.equal(await countDefinitions(api), 0);
});

/** The definitions that the server reads from its cache during the work, each as often as it does. */
async function readDuring(work: () => Promise<void>): Promise<string[]> {
  const { get, select } = ResourceCache.prototype;
  const keys: string[] = [];
  ResourceCache.prototype.get = function (key) {
    keys.push(key);
    return get.call(this, key);
  };
  ResourceCache.prototype.select = function (...selection) {
    const found = select.apply(this, selection);
    keys.push(...found.map(({ key }) => key));
    return found;
  };
  await work().finally(() => Object.assign(ResourceCache.prototype, { get, select }));
  return keys.filter((key) => key.includes("customresourcedefinitions"));
}

apiTest(
  "definitions: one more reads those of its group a few times, and no others",
  async (api) => {
    const count = 60;
    for (let index = 0; index < count; index++) await define(api, index);
    const { length } = await readDuring(() => define(api, count));
    assert.ok(length > count && length < 15 * count, `${length} definitions were read`);
    const keys = await readDuring(() => define(api, 0, "example.org"));
    assert.deepEqual(keys.filter((key) => !key.endsWith("example.org")), []);
  },
);

apiTest(
  "definitions: one in a built-in group does not share the objects of its plural",
  async (api) => {
    const secrets = "/api/v1/namespaces/default/secrets";
    await api.ask("POST", secrets, { metadata: { name: "kept" } });
    const name = "secrets.storage.k8s.io";
    const schema = { openAPIV3Schema: { type: "object" } };
    const created = await api.ask("POST", CRDS, {
      metadata: { name, annotations: { "api-approved.kubernetes.io": "unapproved" } },
      spec: {
        group: "storage.k8s.io",
        scope: "Namespaced",
        names: { plural: "secrets", kind: "Secret" },
        versions: [{ name: "v9", served: true, storage: true, schema }],
      },
    });
    assert.equal(created.status, 201, created.text);
    await settle();
    const listed = await api.ask("GET", "/apis/storage.k8s.io/v9/secrets");
    await api.ask("DELETE", `${CRDS}/${name}`);
    await passSecond(api);
    const { status } = await api.ask("GET", `${secrets}/kept`);
    assert.deepEqual([JSON.parse(listed.text).items.length, status], [0, 200]);
  },
);
