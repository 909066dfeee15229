/** Tests of the report of unavailable APIServices, with the conditions of a real API server. */
import assert from "node:assert/strict";
import { withApi } from "../../../tests/fakes/api_server.ts";
import { untilPasses } from "../../../tests/until.ts";
import { apiServiceProblems } from "./api_service_problems.ts";

const PATH = "/apis/apiregistration.k8s.io/v1/apiservices";

Deno.test("an APIService without a server is a problem, and that of metrics-server has own advice", () =>
  withApi(async (api) => {
    const read = async () => apiServiceProblems((await api.ask("GET", PATH)).json.items);
    assert.deepEqual(await read(), []);
    for (const group of ["metrics.k8s.io", "shop.example"]) {
      const service = { namespace: "kube-system", name: "server" };
      const spec = { group, version: "v1beta1", groupPriorityMinimum: 100, versionPriority: 100 };
      const object = { metadata: { name: `v1beta1.${group}` }, spec: { ...spec, service } };
      assert.equal((await api.ask("POST", PATH, object)).status, 201);
    }
    await untilPasses(async () => assert.equal((await read()).length, 2));
    const [metrics, other] = await read();
    assert.match(
      metrics.what,
      /^APIService v1beta1.metrics.k8s.io is not available: service\/server/,
    );
    assert.match(
      metrics.advice,
      /needs no metrics-server.* delete apiservice v1beta1.metrics.k8s.io$/,
    );
    assert.match(other.advice, /^check the pods of the Service kube-system\/server/);
  }));
