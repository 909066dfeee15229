/**
 * PURE. The fields of a kind as its OpenAPI document describes them, each with values that are
 * right, empty, out of range or in a wrong form.
 */
import type { Json } from "./peer.ts";

/** Names and indices from the object down; a map's fields have the key `k`. */
export type Path = readonly (string | number)[];

export interface FieldValues {
  readonly path: Path;
  readonly values: readonly Json[];
}

type Schemas = Readonly<Record<string, Json>>;

const STRINGS = ["a", "A_b!", ""];
const MAX_ENUM_VALUES = 6;
/** Written by the server, or common to all kinds. */
const SKIPPED = new Set(["managedFields", "apiVersion", "kind"]);
/** Below a pod template, which pods cover, only fields that are this near to it are tried. */
const TEMPLATE_DEPTH = 3;

/** @returns null if the document has no such kind */
export function schemaOfKind(document: Json, path: string): Json | null {
  const content = document?.paths?.[path]?.post?.requestBody?.content;
  return content === undefined
    ? null
    : content["*/*"]?.schema ?? content["application/json"]?.schema;
}

/** All fields of a kind but its status. */
export function fieldsOf(schema: Json, schemas: Schemas): FieldValues[] {
  return [...walk(schema, schemas, [], [])].filter(({ path }) => {
    const template = path.indexOf("template");
    const isDeep = template >= 0 && path.length - template > TEMPLATE_DEPTH;
    return path.length > 0 && path[0] !== "status" && !isDeep;
  });
}

function* walk(
  unresolved: Json,
  schemas: Schemas,
  path: Path,
  seen: readonly string[],
): Generator<FieldValues> {
  const { schema, name } = resolve(unresolved, schemas);
  const leaf = valuesOf(schema, name);
  if (leaf !== null) {
    yield { path, values: leaf };
    return;
  }
  if (schema.type === "array") {
    const item = resolve(schema.items, schemas).schema;
    yield { path, values: [[], [item.properties ? {} : ""]] };
    yield* walk(schema.items, schemas, [...path, 0], seen);
    return;
  }
  if (name !== "" && seen.includes(name)) return;
  yield { path, values: [{}] };
  const inside = name === "" ? seen : [...seen, name];
  if (typeof schema.additionalProperties === "object") {
    yield* walk(schema.additionalProperties, schemas, [...path, "k"], inside);
    yield { path: [...path, "K_/!"], values: ["v"] };
  }
  for (const [key, part] of Object.entries(schema.properties ?? {})) {
    if (!SKIPPED.has(key)) yield* walk(part, schemas, [...path, key], inside);
  }
}

/** Follows references. @returns also the last part of the type's name */
function resolve(unresolved: Json, schemas: Schemas): { schema: Json; name: string } {
  let schema = unresolved;
  let name = "";
  for (;;) {
    if (schema.$ref !== undefined) {
      const full = schema.$ref.slice(schema.$ref.lastIndexOf("/") + 1);
      name = full.slice(full.lastIndexOf(".") + 1);
      schema = schemas[full];
    } else if (schema.allOf?.length === 1) schema = schema.allOf[0];
    else return { schema, name };
  }
}

/** @returns null for an object or a list */
function valuesOf(schema: Json, name: string): readonly Json[] | null {
  const { type, format, oneOf } = schema;
  if (name === "Quantity") return ["1", "-1", "x", 1.5, "1500m"];
  if (oneOf !== undefined || format === "int-or-string") return [1, "50%", "x", -1];
  if (format === "date-time") return ["2026-01-01T00:00:00Z", "x"];
  if (format === "byte") return ["YQ==", "!"];
  if (type === "string") return [...STRINGS, ...(schema.enum ?? []).slice(0, MAX_ENUM_VALUES)];
  if (type === "integer" || type === "number") return [1, 0, -1, 70_000];
  return type === "boolean" ? [true, false] : null;
}

/** A copy with the value at the path; other parts on the way stay. */
export function withValue(object: Json, path: Path, value: Json): Json {
  if (path.length === 0) return structuredClone(value);
  const [step, ...rest] = path;
  if (typeof step === "number") {
    const list = Array.isArray(object) ? [...object] : [];
    list[step] = withValue(list[step], rest, value);
    return list;
  }
  const isObject = typeof object === "object" && object !== null && !Array.isArray(object);
  const copy = isObject ? { ...object } : {};
  copy[step] = withValue(copy[step], rest, value);
  return copy;
}

/** `spec.ports.0.name = "a"` */
export function describeChange(path: Path, value: Json): string {
  return `${path.join(".")} = ${JSON.stringify(value)}`;
}
