/** PURE. Computes the patch from one version of an object to another. */
import { equalJson } from "../../api/json_values.ts";
import { DIRECTIVE } from "../../api/patch/directives.ts";
import { isObject } from "../../api/patch/merge_patch.ts";
import type { Json } from "../../api/patch/outcome.ts";
import { type Field, mustTypeInfo, type TypeInfo } from "../../api/schema/fields.ts";

/**
 * Fields that neither version has, such as defaults and those of other clients, are not changed.
 * @param type for a strategic merge patch; undefined = a JSON merge patch
 */
export function patchBetween(
  from: Record<string, Json>,
  to: Record<string, Json>,
  type: TypeInfo | undefined,
): Record<string, Json> {
  const names = [...new Set([...Object.keys(from), ...Object.keys(to)])];
  return Object.fromEntries(
    names.filter((name) => !equalJson(from[name] ?? null, to[name] ?? null))
      .map((name) => [name, changeOf(from[name], to[name] ?? null, type?.byName.get(name))]),
  );
}

function changeOf(from: Json, to: Json, field: Field | undefined): Json {
  const isMessage = field?.kind === "message" && field.container !== "map";
  const type = isMessage ? mustTypeInfo(field.ref) : undefined;
  if (isObject(from) && isObject(to) && !field?.patchStrategies.includes("replace")) {
    return patchBetween(from, to, type);
  }
  const key = field?.mergeKey;
  if (!key || !Array.isArray(from) || !Array.isArray(to)) return to;
  const find = (items: readonly Json[], item: Json) => items.find((one) => one[key] === item[key]);
  // Unchanged items are named too, because the patch determines the order.
  return [
    ...to.map((item) => ({
      ...patchBetween(find(from, item) ?? {}, item, type),
      [key]: item[key],
    })),
    ...from.filter((item) => find(to, item) === undefined)
      .map((item) => ({ [key]: item[key], [DIRECTIVE]: "delete" })),
  ];
}
