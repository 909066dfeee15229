import assert from "node:assert/strict";
import { configMaps } from "../../api/resources.ts";
import { tableRow } from "./table.ts";

Deno.test("a row without managedFields does not decode them", () => {
  const metadata = {
    name: "one",
    get managedFields(): never {
      throw new Error("decoded");
    },
  };
  const row = tableRow(
    { metadata },
    { resource: configMaps, include: "Metadata", nowMillis: 0, dropsManagers: true },
  );
  assert.deepEqual(row.object, {
    kind: "PartialObjectMetadata",
    apiVersion: "meta.k8s.io/v1",
    metadata: { name: "one" },
  });
});
