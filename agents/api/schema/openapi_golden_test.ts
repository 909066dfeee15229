/**
 * Compares each group's OpenAPI document, in a short form, with tests/golden/openapi; UPDATE=1
 * rewrites the files. The form has one line per path with its methods and kind, and one line per
 * field with merge keys or a list type.
 */
import assert from "node:assert/strict";
import { resources, virtualResources } from "../resources.ts";
import { buildOpenApiV3, openApiV3Versions } from "./openapi_v3.ts";

type Json = Record<string, unknown>;

const GOLDEN = new URL("../../../tests/golden/openapi/", import.meta.url);
const METHODS = ["get", "put", "post", "delete", "options", "head", "patch"];
const MARKS = [
  ["x-kubernetes-list-type", "list"],
  ["x-kubernetes-list-map-keys", "keys"],
  ["x-kubernetes-map-type", "map"],
  ["x-kubernetes-patch-strategy", "patch"],
  ["x-kubernetes-patch-merge-key", "merge"],
] as const;
const rows = [...resources, ...virtualResources];

function kindOf(operation: Json): string {
  const { group, version, kind } = operation["x-kubernetes-group-version-kind"] as Json;
  return `${group === "" ? "core" : group}/${version} ${kind}`;
}

function pathLines(paths: Record<string, Json>): string[] {
  return Object.entries(paths).map(([path, item]) => {
    const methods = METHODS.filter((method) => item[method] !== undefined);
    const kinds = new Set(methods.map((method) => kindOf(item[method] as Json)));
    return `${path}: ${methods.join(" ")} (${[...kinds].join(", ")})`;
  });
}

function fieldLines(schemas: Record<string, Json>): string[] {
  const lines: string[] = [];
  for (const [name, schema] of Object.entries(schemas)) {
    const kinds = schema["x-kubernetes-group-version-kind"] as Json[] | undefined;
    if (kinds !== undefined) {
      const { group, version, kind } = kinds[0];
      lines.push(`${name}: kind ${group === "" ? "core" : group}/${version} ${kind}`);
    }
    if (schema["x-kubernetes-map-type"] !== undefined) lines.push(`${name}: map=atomic`);
    for (const [field, property] of Object.entries((schema.properties ?? {}) as Json)) {
      const marks = MARKS.flatMap(([key, word]) => {
        const value = (property as Json)[key];
        return value === undefined ? [] : [`${word}=${[value].flat().join(",")}`];
      });
      if (marks.length > 0) lines.push(`${name}.${field}: ${marks.join(" ")}`);
    }
  }
  return lines;
}

for (const { group, version } of openApiV3Versions(rows)) {
  const name = `${group === "" ? "core" : group}.${version}`;
  Deno.test(`OpenAPI: the document of ${name} matches the golden file`, () => {
    const document = buildOpenApiV3(rows, { group, version });
    const { schemas } = document.components as { schemas: Record<string, Json> };
    const text = [
      ...pathLines(document.paths as Record<string, Json>),
      "",
      ...fieldLines(schemas),
      "",
    ].join("\n");
    const file = new URL(`${name}.txt`, GOLDEN);
    if (Deno.env.get("UPDATE") === "1") Deno.writeTextFileSync(file, text);
    assert.equal(text, Deno.readTextFileSync(file), `UPDATE=1 deno test rewrites ${name}.txt`);
  });
}

function schemasOf(group: string, version: string): Record<string, Json> {
  const { components } = buildOpenApiV3(rows, { group, version });
  return (components as { schemas: Record<string, Json> }).schemas;
}

Deno.test("OpenAPI: each resource's schema names its group, version and kind", () => {
  for (const of of openApiV3Versions(rows)) {
    const schemas = schemasOf(of.group, of.version);
    for (const { group, version, kind, typeName } of rows) {
      if (group !== of.group || version !== of.version) continue;
      const named = schemas[typeName]["x-kubernetes-group-version-kind"];
      assert.deepEqual(named, [{ group, kind, version }]);
    }
  }
});

Deno.test("OpenAPI: enums have empty values, spaces, and each form of Go's constants", () => {
  const enumOf = (group: string, type: string, field: string) => {
    const properties = schemasOf(group, "v1")[`io.k8s.api.${type}`].properties as Json;
    const schema = properties[field] as Json;
    return ((schema.items ?? schema) as Json).enum as string[];
  };
  const request = "certificates.v1.CertificateSigningRequestSpec";
  const usages = enumOf("certificates.k8s.io", request, "usages");
  assert.equal(usages.length, 23);
  assert.ok(usages.includes("client auth"));
  assert.deepEqual(enumOf("", "core.v1.ServiceSpec", "ipFamilies"), ["", "IPv4", "IPv6"]);
  const pathTypes = enumOf("networking.k8s.io", "networking.v1.HTTPIngressPath", "pathType");
  assert.deepEqual(pathTypes, ["Exact", "ImplementationSpecific", "Prefix"]);
  const addressTypes = enumOf("discovery.k8s.io", "discovery.v1.EndpointSlice", "addressType");
  assert.deepEqual(addressTypes, ["FQDN", "IPv4", "IPv6"]);
});
