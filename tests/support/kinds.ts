/**
 * Helpers for tests of kinds: an object as the API server passes it on, and its validation errors.
 */
import type { KubeObject } from "../../agents/api/meta.ts";
import type { FieldError, Resource } from "../../agents/api/resource.ts";
import { fillZeroValues } from "../../agents/api/schema/zero_values.ts";
import { fieldErrorBody } from "../../agents/api/status.ts";
import { assertSameWarm } from "./warm_parts.ts";

/** A draft named x with its defaults. */
export function prepared(row: Resource, parts: Record<string, unknown>): KubeObject {
  const object = {
    metadata: { name: "x", ...(row.namespaced ? { namespace: "default" } : {}) },
    ...structuredClone(parts),
  } as KubeObject;
  row.rules.setDefaults?.(object);
  fillZeroValues(row.typeName, object);
  return object;
}

/** Errors as a client reads them. */
export function worded(errors: readonly FieldError[] = []): string[] {
  return errors.map((error) => `${error.path}: ${fieldErrorBody(error)}`);
}

export function problems(row: Resource, object: KubeObject): string[] {
  const { validate, validateCreate = validate } = row.rules;
  assertSameWarm(row, object);
  return worded(validateCreate?.(object));
}

export function updateProblems(row: Resource, draft: KubeObject, old: KubeObject): string[] {
  return worded(row.rules.validateUpdate?.(draft, old));
}

/** One minute after 1970 began. */
export function cells(row: Resource, object: KubeObject): unknown[] {
  return (row.rules.columns ?? []).map((column) => column.cell(object, 60_000));
}
