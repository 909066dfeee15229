/** Tests of server-side apply to the status of pods. */
import assert from "node:assert/strict";
import { apiTest, podNamed } from "../../../../tests/fakes/api_server.ts";

const PODS = "/api/v1/namespaces/default/pods";

apiTest("apply: a pod keeps its QoS class when the last owner releases its status", async (api) => {
  assert.equal((await api.ask("POST", PODS, podNamed("p"))).status, 201);
  const apply = (fields: object) =>
    api.ask(
      "PATCH",
      `${PODS}/p/status?fieldManager=m`,
      { apiVersion: "v1", kind: "Pod", metadata: { name: "p" }, ...fields },
      { headers: { "content-type": "application/apply-patch+yaml" } },
    );
  await apply({ status: { message: "x" } });
  const { json, status, text } = await apply({});
  assert.equal(status, 200, text);
  assert.deepEqual([json.status.message, json.status.qosClass], [undefined, "BestEffort"]);
});
