/** Tests of the work for many CustomResourceDefinitions, also deleted ones that wait for finalizers. */
import assert from "node:assert/strict";
import { apiTest, type FakeApi } from "../../../tests/fakes/api_server.ts";
import { CRDS } from "../../../tests/fakes/widgets.ts";
import { settle } from "../../machine/manual_clock.ts";
import { ResourceCache } from "../cache/resource_cache.ts";

const MERGE = { headers: { "content-type": "application/merge-patch+json" } };
const objectsOf = (index: number) => `/apis/example.com/v1/namespaces/default/k${index}s`;

/** Creates a definition and one object with a finalizer. */
async function define(api: FakeApi, index: number): Promise<void> {
  const schema = { openAPIV3Schema: { type: "object" } };
  await api.ask("POST", CRDS, {
    metadata: { name: `k${index}s.example.com` },
    spec: {
      group: "example.com",
      scope: "Namespaced",
      names: { plural: `k${index}s`, kind: `K${index}` },
      versions: [{ name: "v1", served: true, storage: true, schema }],
    },
  });
  await settle();
  const created = await api.ask("POST", objectsOf(index), {
    apiVersion: "example.com/v1",
    kind: `K${index}`,
    metadata: { name: "a", finalizers: ["example.com/cleanup"] },
  });
  assert.equal(created.status, 201, created.text);
}

async function passSecond(api: FakeApi): Promise<void> {
  api.clock.advance(1_000);
  await settle();
}

const countDefinitions = async (api: FakeApi) => (await api.ask("GET", CRDS)).json.items.length;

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

apiTest("definitions: one more reads each of the others only a few times", async (api) => {
  const count = 60;
  for (let index = 0; index < count; index++) await define(api, index);
  const { readable } = ResourceCache.prototype;
  let read = 0;
  ResourceCache.prototype.readable = function (selection) {
    const objects = readable.call(this, selection);
    if (this.prefix.includes("customresourcedefinitions")) read += objects.length;
    return objects;
  };
  try {
    await define(api, count);
  } finally {
    ResourceCache.prototype.readable = readable;
  }
  assert.ok(read > count && read < 15 * count, `${read} definitions were read`);
});
