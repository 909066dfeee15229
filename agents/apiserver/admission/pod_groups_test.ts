/** Tests of the admission of PodGroups in both served versions. */
import assert from "node:assert/strict";
import { apiTest } from "../../../tests/fakes/api_server.ts";

const GROUP = "/apis/scheduling.k8s.io";
const REFERENCES = {
  v1beta1: { workloadRef: { workloadName: "later", templateName: "t" } },
  v1alpha2: {
    podGroupTemplateRef: { workload: { workloadName: "later", podGroupTemplateName: "t" } },
  },
};

for (const [version, reference] of Object.entries(REFERENCES)) {
  apiTest(
    `PodGroup ${version}: gets a finalizer and a priority, and needs no Workload`,
    async (api) => {
      await api.ask("POST", `${GROUP}/v1/priorityclasses`, {
        metadata: { name: "high" },
        value: 9,
      });
      const url = `${GROUP}/${version}/namespaces/default/podgroups`;
      const group = (name: string, spec: object) => ({
        metadata: { name },
        spec: { schedulingPolicy: { gang: { minCount: 2 } }, ...reference, ...spec },
      });
      const { json, text } = await api.ask("POST", url, group("a", { priorityClassName: "high" }));
      assert.deepEqual(json.metadata.finalizers, ["scheduling.k8s.io/podgroup-protection"], text);
      assert.equal(json.spec.priority, 9);
      assert.equal((await api.ask("POST", url, group("b", {}))).json.spec.priority, 0);
      for (const spec of [{ priorityClassName: "none" }, { priority: 9 }]) {
        assert.equal((await api.ask("POST", url, group("c", spec))).status, 403);
      }
      const { priority: _, ...spec } = json.spec;
      assert.equal((await api.ask("PUT", `${url}/a`, { ...json, spec })).json.spec.priority, 9);
    },
    { disabledAdmission: ["PodGroupWorkloadExists"] },
  );
}
