/** Objects in which one field is set, for every field of a kind's tables. */
import { copyJson } from "../../agents/api/json_values.ts";
import type { KubeObject } from "../../agents/api/meta.ts";
import type { Json } from "../../agents/api/patch/outcome.ts";
import type { Resource } from "../../agents/api/resource.ts";
import { type Field, mustTypeInfo } from "../../agents/api/schema/fields.ts";
import { disabledGateOf } from "../../agents/api/schema/disabled_fields.ts";

export interface FieldPlace {
  /** `core.v1.PodSpec` */
  readonly type: string;
  readonly field: Field;
  /** From the object to the field, which is last. */
  readonly path: readonly Field[];
  readonly isDisabled: boolean;
}

/** All fields below a type but metadata, which all kinds share. A type is not entered within itself. */
export function placesOf(typeName: string, above: readonly Field[] = []): FieldPlace[] {
  const type = typeName.split(".").slice(-3).join(".");
  return [...mustTypeInfo(typeName).byName.values()].flatMap((field) => {
    if (field.number === 0 || field.ref.endsWith(".ObjectMeta")) return [];
    const path = [...above, field];
    const isDisabled = disabledGateOf(type, field.name) !== undefined;
    const isEntered = field.ref !== "" && !isDisabled && !mustTypeInfo(field.ref).wrapped &&
      !above.some(({ ref }) => ref === field.ref);
    return [{ type, field, path, isDisabled }, ...isEntered ? placesOf(field.ref, path) : []];
  });
}

const SAMPLES: Readonly<Record<string, readonly Json[]>> = {
  string: ["a", "../ *", "a".repeat(1100)],
  bool: [true, false],
  int32: [1, -1, 2 ** 31 - 1],
  int64: [1, -1, 2 ** 40],
  double: [1, -1],
  bytes: ["YQ=="],
  Quantity: ["1", "-1"],
  IntOrString: [1, -1, "../ *"],
  Time: ["2030-01-01T00:00:00Z"],
  MicroTime: ["2030-01-01T00:00:00.000001Z"],
  Duration: ["1s"],
  Raw: [{ a: 1 }, 1],
};

/** Values of one item of a field: first a usual one, then some that are often invalid. */
export function samplesOf({ kind, ref, enumValues }: Field): readonly Json[] {
  if (kind === "message") return [mustTypeInfo(ref).wrapped ? ["a"] : {}];
  return [...enumValues.slice(0, 1), ...SAMPLES[kind]];
}

function withItem(outer: Json, [{ name, container }, ...rest]: readonly Field[], item: Json): Json {
  const { [name]: value, ...others } = outer ?? {};
  const [key, first] = container === "one" ? ["", value] : Object.entries(value ?? {})[0] ?? ["a"];
  const inner = rest.length === 0 ? item : withItem(first, rest, item);
  if (inner === undefined) return others;
  // A map of texts gets the text as its key, too.
  const entry = { [typeof inner === "string" ? inner : key]: inner };
  return {
    ...others,
    [name]: container === "one" ? inner : container === "list" ? [inner] : entry,
  };
}

/**
 * An object with this item at the end of the path; without an item, the field is absent.
 * @param base has the other fields. Lists and maps on the path keep their first item.
 */
export function objectWith(
  row: Resource,
  path: readonly Field[],
  item: Json,
  base = {},
): KubeObject {
  const apiVersion = [row.group, row.version].filter(Boolean).join("/");
  const content = copyJson(withItem(base, path, item));
  return { apiVersion, kind: row.kind, metadata: { name: "x" }, ...content };
}

/** The first item at the end of a path. */
export function itemAt(object: KubeObject, path: readonly Field[]): Json {
  return path.reduce<Json>((outer, { name, container }) => {
    const value = outer?.[name];
    return container === "one" ? value : Object.values(value ?? {})[0];
  }, object);
}
