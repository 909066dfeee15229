/**
 * Derives from a custom resource's schema how its lists and maps merge under server-side apply.
 * Source: kube-openapi pkg/schemaconv; apiextensions' x-kubernetes-list-type and -map-type.
 */
import { type Shape, shapeOfType } from "../../../api/patch/apply/shape.ts";
import { isObject } from "../../../api/patch/merge_patch.ts";
import { hasDefault, HEADER, isEmbedded, isOpen, itemsOf, type Schema, valuesOf } from "./prune.ts";

const SCALAR: Shape = { kind: "scalar" };
const ATOMIC: Shape = { kind: "atomic" };
const UNTYPED: Shape = { kind: "untyped" };
const META = "io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta";

/** The shape of a whole object. */
export function shapeOfObject(schema: Schema): Shape {
  return shapeOf({ ...schema, "x-kubernetes-embedded-resource": true });
}

function shapeOf(schema: Schema): Shape {
  const items = itemsOf(schema);
  if (items !== undefined || schema.type === "array") return shapeOfList(schema, items);
  const values = valuesOf(schema);
  const hasFields = schema.properties !== undefined || values !== undefined || isEmbedded(schema);
  if (schema["x-kubernetes-map-type"] === "atomic") return ATOMIC;
  if (!hasFields) {
    return schema.type === "object" || isOpen(schema) || schema.type === undefined
      ? UNTYPED
      : SCALAR;
  }
  const members = new Map<string, Shape | undefined>();
  const { properties = {} } = schema;
  return {
    kind: "map",
    member(name) {
      if (!members.has(name)) members.set(name, memberShape(schema, name));
      return members.get(name);
    },
    isField: (name) => Object.hasOwn(properties, name) || (isEmbedded(schema) && HEADER.has(name)),
    isPlain: () => false,
    isAlwaysThere: () => false,
    isNullable: (name) =>
      (Object.hasOwn(properties, name) ? properties[name] : values)?.nullable === true,
  };
}

function memberShape(schema: Schema, name: string): Shape | undefined {
  if (isEmbedded(schema)) {
    if (name === "metadata") return shapeOfType(META);
    if (name === "apiVersion" || name === "kind") return SCALAR;
  }
  const { properties = {} } = schema;
  if (Object.hasOwn(properties, name)) return shapeOf(properties[name]);
  const values = valuesOf(schema);
  if (values !== undefined) return shapeOf(values);
  return isOpen(schema) ? UNTYPED : undefined;
}

function shapeOfList(schema: Schema, items: Schema | undefined): Shape {
  if (items === undefined) return ATOMIC;
  switch (schema["x-kubernetes-list-type"]) {
    case "set":
      return { kind: "set", item: shapeOf(items) };
    case "map": {
      const keys = [...(schema["x-kubernetes-list-map-keys"] ?? [])].sort();
      const defaults: Record<string, unknown> = {};
      for (const key of keys) {
        const property = items.properties?.[key];
        if (property !== undefined && hasDefault(property)) defaults[key] = property.default;
      }
      return { kind: "keyed", item: shapeOf(items), keys, defaults };
    }
    default:
      return ATOMIC;
  }
}

/**
 * The first map or list in a place of another type. Pruning reports its members as unknown fields.
 * @returns such as `.spec.ports: expected list, got map`
 */
export function misplacedIn(
  schema: Schema | undefined,
  value: unknown,
  at = "",
): string | undefined {
  if (schema === undefined || typeof value !== "object" || value === null) return undefined;
  const found = isObject(value) ? "map" : "list";
  const expected = schema.type === "object"
    ? "map"
    : schema.type === "array"
    ? "list"
    : schema.type;
  if (expected !== undefined && expected !== found) {
    return `${at}: expected ${expected}, got ${found}`;
  }
  const { properties = {} } = schema;
  for (const [name, part] of Object.entries(value)) {
    const inner = Object.hasOwn(properties, name) ? properties[name] : valuesOf(schema);
    const message = found === "map"
      ? misplacedIn(inner, part, `${at}.${name}`)
      : misplacedIn(itemsOf(schema), part, `${at}[${name}]`);
    if (message !== undefined) return message;
  }
  return undefined;
}
