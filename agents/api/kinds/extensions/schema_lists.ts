/**
 * Validation of list types in schemas: sets, and maps with keys.
 * Source: apiextensions-apiserver's apis/apiextensions/validation (v1.36).
 */
import type { JSONSchemaProps } from "../../schema/generated/apiextensions_v1.ts";
import type { Problems } from "../problems.ts";
import { repeatedIndexes } from "../../repeats.ts";

const LIST_TYPES = ["atomic", "set", "map"];

/** A schema, or undefined if the JSON contains another type. */
export function schemaIn(value: unknown): JSONSchemaProps | undefined {
  return typeof value === "object" && value !== null && !Array.isArray(value) ? value : undefined;
}

export function validateList(problems: Problems, at: string, schema: JSONSchemaProps): void {
  const item = schemaIn(schema.items);
  const listType = schema["x-kubernetes-list-type"];
  const keys = schema["x-kubernetes-list-map-keys"] ?? [];
  const typePath = `${at}.x-kubernetes-list-type`;
  if (listType !== undefined) {
    if (schema.type !== "array") {
      const detail = "must be array if x-kubernetes-list-type is specified";
      if (schema.type) problems.invalid(`${at}.type`, schema.type, detail);
      else problems.required(`${at}.type`, detail);
    }
    if (!LIST_TYPES.includes(listType)) problems.notSupported(typePath, listType, LIST_TYPES);
  }
  if (keys.length > 0 && listType !== "map") {
    const detail = "must be map if x-kubernetes-list-map-keys is non-empty";
    if (listType === undefined) problems.required(typePath, detail);
    else problems.invalid(typePath, listType, detail);
  }
  if (listType === "map") validateMapKeys(problems, at, schema, item);
  if (listType === "set") validateSetItems(problems, at, item);
  if ((listType === "map" || listType === "set") && item?.nullable === true) {
    const detail = `cannot be nullable when x-kubernetes-list-type is ${listType}`;
    problems.forbidden(`${at}.items.nullable`, detail);
  }
}

/** Items of a set are compared as a whole, so they must be atomic. */
function validateSetItems(problems: Problems, at: string, item: JSONSchemaProps | undefined): void {
  const detail = "must be atomic as item of a list with x-kubernetes-list-type=set";
  const field = item?.type === "array" ? "x-kubernetes-list-type" : "x-kubernetes-map-type";
  const kept = item?.[field];
  const isWrong = item?.type === "array"
    ? kept !== undefined && kept !== "atomic"
    : item?.type === "object" && kept !== "atomic";
  if (isWrong) problems.invalid(`${at}.items.${field}`, kept ?? null, detail);
}

function validateMapKeys(
  problems: Problems,
  at: string,
  schema: JSONSchemaProps,
  item: JSONSchemaProps | undefined,
): void {
  const keys = schema["x-kubernetes-list-map-keys"] ?? [];
  const path = `${at}.x-kubernetes-list-map-keys`;
  if (keys.length === 0) {
    problems.required(path, "must not be empty if x-kubernetes-list-type is map");
  }
  if (item === undefined) {
    const detail = "must have a schema if x-kubernetes-list-type is map";
    return problems.required(`${at}.items`, detail);
  }
  if (item.type !== "object") {
    const detail = "must be object if parent array's x-kubernetes-list-type is map";
    problems.invalid(`${at}.items.type`, item.type ?? "", detail);
  }
  const repeated = repeatedIndexes(keys);
  const required = new Set(item.required);
  keys.forEach((key, index) => {
    const property = item.properties?.[key];
    const place = `${at}.items.properties[${key}]`;
    if (property === undefined) {
      return problems.invalid(path, keys, "entries must all be names of item properties");
    }
    if (repeated.has(index)) {
      problems.invalid(path, keys, "must not contain duplicate entries");
    }
    if (property.type === "array" || property.type === "object") {
      const detail = "must be a scalar type if parent array's x-kubernetes-list-type is map";
      problems.invalid(`${place}.type`, item.type, detail);
    }
    if (property.nullable === true) {
      const detail = "this property is in x-kubernetes-list-map-keys, so it cannot be nullable";
      problems.forbidden(`${place}.nullable`, detail);
    }
    if ((property.default ?? null) === null && !required.has(key)) {
      problems.required(
        `${place}.default`,
        "this property is in x-kubernetes-list-map-keys, so it must have a default or be a " +
          "required property",
      );
    }
  });
}
