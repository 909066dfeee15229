/** Calls the functions of a kind as the API server does. */
import assert from "node:assert/strict";
import type { KubeObject } from "../../agents/api/meta.ts";
import type { Resource } from "../../agents/api/resource.ts";
import { checkDecoded } from "../../agents/api/schema/strict.ts";
import { fillZeroValues } from "../../agents/api/schema/zero_values.ts";

const context = {
  nowMillis: 60_000,
  newUid: () => "uid",
  user: { name: "ann", groups: ["staff"] },
};

/** Calls every function of a kind that the API server uses, with an object and an older one. */
export function exercise(row: Resource, object: KubeObject, older: KubeObject): void {
  const { rules, storedAs } = row;
  // Prepared like the draft of a request: some of the added default values are frozen.
  const draftOf = (body: KubeObject) => {
    const draft = structuredClone(body);
    rules.setDefaults?.(draft);
    fillZeroValues(row.typeName, draft);
    return draft;
  };
  const old = draftOf(older);
  const created = draftOf(object);
  rules.prepareForCreate?.(created, context);
  (rules.validateCreate ?? rules.validate)?.(created);
  const updated = draftOf(object);
  rules.prepareForUpdate?.(updated, old, context);
  rules.validate?.(updated);
  rules.validateUpdate?.(updated, old);
  const reported = draftOf(object);
  rules.prepareForStatusUpdate?.(reported, old, context);
  rules.validateStatusUpdate?.(reported, old);
  for (const part of Object.values(rules.subresourceRules ?? {})) {
    const cornered = draftOf(object);
    part.prepare(cornered, old, context);
    part.validateUpdate?.(cornered, old);
  }
  for (const item of [created, updated]) {
    for (const column of rules.columns ?? []) column.cell(item, context.nowMillis);
    for (const read of Object.values(rules.selectableFields ?? {})) {
      assert.equal(typeof read(item), "string");
    }
    rules.graceSeconds?.(item);
    if (storedAs !== undefined) storedAs.fromStored(storedAs.toStored(item));
  }
}

/**
 * Decodes an object like the API server.
 * @returns null if the API server rejects the object
 */
export function decoded(row: Resource, value: unknown): KubeObject | null {
  const checked = checkDecoded(row.typeName, value);
  if (checked.kind !== "ok") return null;
  const object = checked.value as unknown as KubeObject;
  return { ...object, metadata: { name: "x", ...object.metadata } };
}
