/** Tests of the omissions that a fork reports. */
import assert from "node:assert/strict";
import { HELM_CHART_DEFINITION } from "../../addons/helm/helm_chart.ts";
import type { KubeObject } from "../../api/meta.ts";
import { customResourceDefinitions } from "../../api/resources.ts";
import { omissionsOf } from "./omissions.ts";

function specificOmissions(definitions: readonly KubeObject[]): string[] {
  const objects = new Map([[customResourceDefinitions, definitions]]);
  const omissions = omissionsOf(objects, { denied: [], schedulers: [] });
  return omissions.filter(({ isGeneral }) => !isGeneral).map(({ what }) => what);
}

Deno.test("Balsa's own definition of HelmCharts is no sign of a third-party controller", () => {
  assert.deepEqual(specificOmissions([HELM_CHART_DEFINITION]), []);
  const other = { metadata: { name: "things.example.com" }, spec: { group: "example.com" } };
  assert.deepEqual(specificOmissions([HELM_CHART_DEFINITION, other]), [
    "third-party controllers (here: example.com)",
  ]);
});
