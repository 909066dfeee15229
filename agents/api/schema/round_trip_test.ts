/** Tests that kinds without upstream's golden objects survive JSON and protobuf. */
import assert from "node:assert/strict";
import { resources } from "../resources.ts";
import { prepared } from "../../../tests/support/kinds.ts";
import { checkTrips } from "../../../tests/support/round_trips.ts";

/** Kinds whose package has no golden objects. */
const WITHOUT_GOLDEN = new Set(["CustomResourceDefinition", "APIService"]);

Deno.test("round trip: kinds without golden objects", () => {
  const named = resources.filter((row) => WITHOUT_GOLDEN.has(row.kind));
  assert.equal(named.length, WITHOUT_GOLDEN.size);
  const parts: Readonly<Record<string, Record<string, unknown>>> = {
    CustomResourceDefinition: {
      group: "example.com",
      names: { plural: "widgets", kind: "Widget" },
      scope: "Namespaced",
      versions: [{
        name: "v1",
        served: true,
        storage: true,
        schema: {
          openAPIV3Schema: {
            type: "object",
            properties: { size: { type: "integer", default: 1, enum: [1, 2] } },
          },
        },
      }],
    },
    APIService: {
      group: "metrics.k8s.io",
      version: "v1",
      groupPriorityMinimum: 100,
      versionPriority: 100,
      service: { namespace: "kube-system", name: "metrics" },
    },
  };
  for (const row of named) {
    const apiVersion = `${row.group}/${row.version}`;
    const object = prepared(row, { apiVersion, kind: row.kind, spec: parts[row.kind] });
    checkTrips(row, object);
  }
});
