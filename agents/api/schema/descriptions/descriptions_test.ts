/** Tests that `kubectl explain` has a description for every type and field, and no unused ones. */
import assert from "node:assert/strict";
import { optionalResources, resources } from "../../resources.ts";
import { disabledGateOf } from "../disabled_fields.ts";
import { type TypeInfo, typeInfo } from "../fields.ts";
import { buildOpenApiV3 } from "../openapi_v3.ts";
import { describeField, describeType, texts } from "./descriptions.ts";

/** All types of the served kinds, including nested ones, by `group.version.Type`. */
function typesServed(): Map<string, TypeInfo> {
  const found = new Map<string, TypeInfo>();
  const waiting = [...resources, ...optionalResources].map((row) => row.typeName);
  for (let name = waiting.pop(); name !== undefined; name = waiting.pop()) {
    const type = typeInfo(name);
    const short = name.split(".").slice(-3).join(".");
    if (type === undefined || found.has(short)) continue;
    found.set(short, type);
    for (const { ref, name } of type.byName.values()) {
      if (ref && disabledGateOf(short, name) === undefined) waiting.push(ref);
    }
  }
  return found;
}

Deno.test("descriptions: every served type and field has one", () => {
  const missing: string[] = [];
  for (const { fullName, byName } of typesServed().values()) {
    if (describeType(fullName) === "") missing.push(fullName);
    for (const [name, { ref }] of byName) {
      const sentence = describeField(fullName, name);
      // kubectl prints the type's description after the field's, so they must differ.
      const says = sentence !== "" && sentence !== describeType(ref ?? "");
      if (!says) missing.push(`${fullName} ${name}`);
    }
  }
  assert.deepEqual(missing, []);
});

Deno.test("descriptions: every description belongs to an existing type or field", () => {
  const served = typesServed();
  const stale: string[] = [];
  const described = texts();
  for (const [name, { fields, like }] of described) {
    if (!served.has(name)) stale.push(name);
    if (like !== "" && !described.has(like)) stale.push(`${name} is like ${like}`);
    // A type's description can also serve the types that refer to it with `like`.
    const readers = [...described].filter(([other, text]) => other === name || text.like === name);
    for (const field of fields.keys()) {
      const isRead = readers.some(([reader]) => served.get(reader)?.byName.has(field));
      if (!isRead) stale.push(`${name} ${field}`);
    }
  }
  assert.deepEqual(stale, []);
});

Deno.test("descriptions: the OpenAPI document of kubectl explain contains them", () => {
  const document = buildOpenApiV3(resources, { group: "", version: "v1" });
  const { schemas } = document.components as { schemas: Record<string, Record<string, unknown>> };
  const pod = schemas["io.k8s.api.core.v1.Pod"];
  assert.match(String(pod.description), /^Containers that run together/);
  const { spec } = pod.properties as Record<string, { description: string }>;
  assert.equal(spec.description, "Desired state of the object.");
  assert.equal(typeInfo("io.k8s.api.core.v1.Pod")?.name, "Pod");
});
