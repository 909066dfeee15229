/**
 * Tests of ResourceQuotas through the API: concurrent requests to one or two servers can't exceed
 * the limit.
 */
import assert from "node:assert/strict";
import {
  podNamed,
  type RealApi,
  startRealApi,
  type TestResponse,
} from "../../../../tests/fakes/api_server.ts";

const QUOTAS = "/api/v1/namespaces/default/resourcequotas";
const PODS = "/api/v1/namespaces/default/pods";
const MAPS = "/api/v1/namespaces/default/configmaps";

async function existing(api: RealApi, name: string, hard: object, used: object): Promise<void> {
  await api.ask("POST", QUOTAS, { metadata: { name }, spec: { hard } });
  const { json } = await api.ask("GET", `${QUOTAS}/${name}`);
  const { status, text } = await api.ask("PUT", `${QUOTAS}/${name}/status`, {
    ...json,
    status: { hard, used },
  });
  assert.equal(status, 200, text);
}

const usedOf = async (api: RealApi, name: string) =>
  (await api.ask("GET", `${QUOTAS}/${name}`)).json.status.used;
const accepted = (responses: readonly TestResponse[]) =>
  responses.filter(({ status }) => status === 201);

Deno.test("ResourceQuota: requests are charged until the limit, then rejected", async () => {
  const api = await startRealApi();
  await api.ask("POST", QUOTAS, { metadata: { name: "q" }, spec: { hard: { pods: "1" } } });
  const early = await api.ask("POST", PODS, podNamed("a"));
  // A quota has no effect until the controller has set its status.
  assert.equal(early.status, 201, early.text);
  await existing(api, "small", { pods: "2" }, { pods: "1" });
  const dry = await api.ask("POST", `${PODS}?dryRun=All`, podNamed("b"));
  assert.equal(dry.status, 201, dry.text);
  assert.equal((await api.ask("POST", PODS, podNamed("b"))).status, 201);
  const refused = await api.ask("POST", PODS, podNamed("c"));
  assert.equal(refused.status, 403);
  assert.equal(
    refused.json.message,
    'pods "c" is forbidden: exceeded quota: small, requested: pods=1, used: pods=2, limited: pods=2',
  );
  assert.deepEqual(await usedOf(api, "small"), { pods: "2" });
  await api.close();
});

Deno.test("ResourceQuota: concurrent requests to two servers never exceed the limit", async () => {
  const one = await startRealApi();
  const two = await startRealApi({ store: one.store });
  await existing(
    one,
    "q",
    { "count/configmaps": "25", configmaps: "40" },
    { "count/configmaps": "0", configmaps: "0" },
  );
  const responses = await Promise.all(
    Array.from(
      { length: 60 },
      (_, at) => (at % 2 === 0 ? one : two).ask("POST", MAPS, { metadata: { name: `m${at}` } }),
    ),
  );
  assert.equal(accepted(responses).length, 25);
  for (const { status, json } of responses) {
    if (status !== 201) {
      assert.match(json.message, /exceeded quota: q, requested: count\/configmaps=1/);
    }
  }
  assert.deepEqual(await usedOf(one, "q"), { "count/configmaps": "25", configmaps: "25" });
  await two.close();
  await one.close();
});

Deno.test("ResourceQuota: quotas of other namespaces have no effect", async () => {
  const api = await startRealApi();
  await existing(api, "q", { configmaps: "0" }, { configmaps: "0" });
  await api.ask("POST", "/api/v1/namespaces", { metadata: { name: "free" } });
  const url = MAPS.replace("default", "free");
  assert.equal((await api.ask("POST", url, { metadata: { name: "m" } })).status, 201);
  assert.equal((await api.ask("POST", MAPS, { metadata: { name: "m" } })).status, 403);
  await api.close();
});
