/**
 * PURE. Warnings about formats in the schemas of a CustomResourceDefinition that validate nothing.
 * Source: apiextensions-apiserver's registry/customresourcedefinition/strategy.go (v1.36).
 */
import type { KubeObject } from "../../meta.ts";
import { isKnownFormat } from "../../schema/formats.ts";
import type {
  CustomResourceDefinition,
  JSONSchemaProps,
} from "../../schema/generated/apiextensions_v1.ts";
import { nestedParts } from "../extensions/nested_schema.ts";
import { schemaIn } from "../extensions/schema_lists.ts";
import type { Warnings } from "./contract.ts";

/** An update only warns of formats that it adds. */
export const definitionWarnings: Warnings = (object, old) => {
  const formats = unknownFormatsOf(object);
  if (old !== null && formats.size > 0) {
    for (const format of unknownFormatsOf(old)) formats.delete(format);
  }
  return [...formats].map((format) => `unrecognized format ${JSON.stringify(format)}`);
};

function unknownFormatsOf(object: KubeObject): Set<string> {
  const formats = new Set<string>();
  for (const { schema } of (object as CustomResourceDefinition).spec?.versions ?? []) {
    collectUnknown(schema?.openAPIV3Schema, formats);
  }
  return formats;
}

function collectUnknown(schema: JSONSchemaProps | undefined, formats: Set<string>): void {
  if (schema === undefined) return;
  if (schema.format && !fitsType(schema.format, schema.type)) formats.add(schema.format);
  collectUnknown(schemaIn(schema.items), formats);
  for (const [, part] of nestedParts(schema, "")) collectUnknown(part, formats);
  for (const part of Object.values(schema.properties ?? {})) collectUnknown(part, formats);
  collectUnknown(schemaIn(schema.additionalProperties), formats);
}

function fitsType(format: string, type = "string"): boolean {
  if (type === "integer") return format === "int32" || format === "int64";
  if (type === "number") return format === "float" || format === "double";
  return type === "string" && isKnownFormat(format);
}
