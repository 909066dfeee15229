/**
 * Tests that upstream's golden object of every served kind survives JSON, YAML, CBOR and protobuf.
 */
import assert from "node:assert/strict";
import { equalJson } from "../json_values.ts";
import type { KubeObject } from "../meta.ts";
import { resources } from "../resources.ts";
import type { Resource } from "../resource.ts";
import {
  asServed,
  goldenName,
  goldenTest,
  readGolden,
  readGoldenFile,
  withGoldens,
} from "../../../tests/support/golden_objects.ts";
import { prepared } from "../../../tests/support/kinds.ts";
import { parseYaml } from "../text/yaml.ts";
import { decodeCbor, encodeCbor } from "./cbor.ts";
import { decodeObject } from "./protobuf.ts";
import { encodeObject } from "./protobuf_encode.ts";
import { checkDecoded } from "./strict.ts";
import { fillZeroValues } from "./zero_values.ts";

/** Kinds whose package has no golden objects. */
const WITHOUT_GOLDEN = new Set(["CustomResourceDefinition", "APIService"]);

/** Encodes and decodes an object in every format, and compares the results. */
function checkTrips(row: Resource, object: KubeObject): void {
  const name = goldenName(row);
  const checked = checkDecoded(row.typeName, structuredClone(object));
  assert.equal(checked.kind, "ok", name);
  if (checked.kind !== "ok") return;
  assert.deepEqual(checked.unknown, [], name);
  const tidy = checked.value;
  assert.deepEqual(JSON.parse(JSON.stringify(tidy)), tidy, `${name} through JSON`);
  const again = checkDecoded(row.typeName, structuredClone(tidy));
  assert.ok(again.kind === "ok" && equalJson(again.value, tidy), `${name} is tidied once`);
  const cbor = decodeCbor(encodeCbor(tidy));
  assert.ok(cbor.kind === "ok" && equalJson(cbor.value, tidy), `${name} through CBOR`);
  const bytes = encodeObject(row.typeName, object);
  const decoded = decodeObject(bytes);
  assert.ok(decoded.kind === "ok", `${name} through protobuf`);
  // Protobuf can't represent null.
  fillZeroValues(row.typeName, decoded.value);
  assert.ok(equalJson(decoded.value, object), `${name} comes back from protobuf`);
}

goldenTest("round trip: upstream's golden objects survive JSON, YAML, CBOR and protobuf", () => {
  for (const row of withGoldens(resources)) {
    const object = readGolden(row);
    const yaml = parseYaml(new TextDecoder().decode(readGoldenFile(row, "yaml"))).value;
    assert.ok(equalJson(asServed(yaml as KubeObject), object), `${goldenName(row)} in YAML`);
    const decoded = decodeObject(readGoldenFile(row, "pb"));
    assert.ok(decoded.kind === "ok" && equalJson(decoded.value, object), goldenName(row));
    // The release before has no status.
    checkTrips(row, row.kind === "CSINode" ? { status: {}, ...object } : object);
  }
});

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
