/** Tests of the API server's own objects after a deletion or a change. */
import assert from "node:assert/strict";
import { type RealApi, startRealApi } from "../../../tests/fakes/api_server.ts";
import { untilPasses } from "../../../tests/until.ts";

const PUBLISHED = "/api/v1/namespaces/kube-system/configmaps/extension-apiserver-authentication";
const FLOW = "/apis/flowcontrol.apiserver.k8s.io/v1";

/** Lets time pass on all servers until a check passes. */
function eventually(servers: readonly RealApi[], check: () => Promise<void>): Promise<void> {
  return untilPasses(() => {
    for (const { clock } of servers) clock.advance(1_000);
    return check();
  }, 5);
}

async function assertReturns(api: RealApi, path: string): Promise<void> {
  const { metadata } = (await api.ask("GET", path)).json;
  const deleted = (await api.ask("DELETE", path)).json;
  if (deleted.kind === "Namespace") {
    await api.ask("PUT", `${path}/finalize`, { ...deleted, spec: { finalizers: [] } });
  }
  await eventually([api], async () => {
    const { json, status } = await api.ask("GET", path);
    assert.equal(status, 200, path);
    assert.notEqual(json.metadata.uid, metadata.uid, path);
  });
}

Deno.test("the server's own objects return after a deletion", async () => {
  const api = await startRealApi({ port: 0 });
  await api.server.listen();
  for (
    const path of [
      "/api/v1/namespaces/kube-node-lease",
      `${FLOW}/flowschemas/system-nodes`,
      `${FLOW}/prioritylevelconfigurations/workload-low`,
      "/apis/networking.k8s.io/v1/servicecidrs/kubernetes",
      PUBLISHED,
      "/api/v1/namespaces/default/services/kubernetes",
    ]
  ) await assertReturns(api, path);
  await api.close();
});

Deno.test("a repair of the published CAs does not undo another server's new one", async () => {
  const behind = await startRealApi({ port: 0 });
  await behind.server.listen();
  const overwrite = async () => {
    const { json } = await behind.ask("GET", PUBLISHED);
    const data = { "client-ca-file": "of another cluster" };
    assert.equal((await behind.ask("PUT", PUBLISHED, { ...json, data })).status, 200);
  };
  const untilPublished = (owner: RealApi) =>
    eventually([behind], async () => {
      const { data } = (await behind.ask("GET", PUBLISHED)).json;
      assert.equal(data["client-ca-file"], owner.server.pki.ca.certificate);
    });
  await overwrite();
  await untilPublished(behind);
  const ahead = await startRealApi({ store: behind.store, serverNames: ["ahead"] });
  assert.notEqual(ahead.server.pki.ca.certificate, behind.server.pki.ca.certificate);
  await untilPublished(ahead);
  // Only the clock of the server with the former CA advances, so that one repairs it.
  await overwrite();
  await untilPublished(ahead);
  await Promise.all([ahead.close(), behind.close()]);
});
