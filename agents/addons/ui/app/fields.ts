/**
 * PURE. JSON values compared and merged field by field. The items of a list are matched by their
 * names if they have any. Null is a value: in a custom resource, it can differ from an absent field.
 */
import { isObject } from "../../../api/patch/merge_patch.ts";
import type { Json } from "../../../api/patch/outcome.ts";

/** The path of a field, and its value on each side. */
export type FieldRow = readonly [path: string, ...values: Json[]];

type Members = ReadonlyMap<string, Json>;

const isSet = (value: Json) => value !== undefined;
const isSame = (a: Json, b: Json) => changedFields(a, b).length === 0;

function isNamedList(value: Json): boolean {
  return Array.isArray(value) && value.every((item) => typeof item?.name === "string") &&
    new Set(value.map(({ name }) => name)).size === value.length;
}

/** @returns null unless all sides are maps, or lists with their common names in the same order */
function membersOf(sides: readonly Json[]): Members[] | null {
  const present = sides.filter(isSet);
  if (present.every(isObject)) return sides.map((side) => new Map(Object.entries(side ?? {})));
  if (!present.every(isNamedList)) return null;
  const lists = sides.map((side): Members => new Map(side?.map((it: Json) => [it.name, it])));
  const orderOf = (a: Members, b: Members) => JSON.stringify([...a.keys()].filter(b.has, b));
  return lists.every((a) => lists.every((b) => orderOf(a, b) === orderOf(b, a))) ? lists : null;
}

function itemsOf(sides: readonly Json[]): Members[] | null {
  if (!sides.filter(isSet).every(Array.isArray)) return null;
  return sides.map((side) => new Map(Object.entries(side ?? [])));
}

function pathOf(path: string, parent: Json, key: string): string {
  return Array.isArray(parent) ? `${path}[${key}]` : `${path}${path && "."}${key}`;
}

/** Each field that differs, with both values. */
export function changedFields(from: Json, to: Json, path = ""): FieldRow[] {
  if (from === to) return [];
  const [a, b] = membersOf([from, to]) ?? itemsOf([from, to]) ?? [];
  if (a === undefined) return [[path, from, to]];
  const rows = [...new Set([...a.keys(), ...b.keys()])]
    .flatMap((key) => changedFields(a.get(key), b.get(key), pathOf(path, from ?? to, key)));
  // An empty map can have a meaning: a selector of all pods.
  return rows.length === 0 && isSet(from) !== isSet(to) ? [[path, from, to]] : rows;
}

/** The JSON merge patch (RFC 7386) that leads from one map to another. */
export function mergePatchOf(from: Json, to: Json): Json {
  if (!isObject(from) || !isObject(to)) return to ?? null;
  const [a, b] = membersOf([from, to])!;
  return Object.fromEntries(
    [...new Set([...a.keys(), ...b.keys()])].filter((key) => !isSame(a.get(key), b.get(key)))
      .map((key) => [key, mergePatchOf(a.get(key), b.get(key))]),
  );
}

/** A JSON patch (RFC 6902) of the changed top-level fields. Unlike a merge patch, it can set null. */
export function jsonPatchOf(from: Json, to: Json): Json[] {
  const [a, b] = membersOf([from, to])!;
  return [...new Set([...a.keys(), ...b.keys()])].filter((key) => !isSame(a.get(key), b.get(key)))
    .map((key) => {
      const path = `/${key.replaceAll("~", "~0").replaceAll("/", "~1")}`;
      return b.has(key) ? { op: "add", path, value: b.get(key) } : { op: "remove", path };
    });
}

export type Side = "own" | "theirs";

export interface Merged {
  readonly value: Json;
  /** Fields that both have changed differently, with the own value and theirs. */
  readonly conflicts: readonly FieldRow[];
}

/** The base with the changes of both sides. @param winner the side whose value a conflict gets */
export function mergeFields(sides: Readonly<Record<Side | "base", Json>>, winner: Side): Merged {
  const conflicts: FieldRow[] = [];
  const merge = (path: string, base: Json, own: Json, theirs: Json): Json => {
    if (isSame(own, base)) return theirs;
    if (isSame(theirs, base) || isSame(own, theirs)) return own;
    const members = isSet(own) && isSet(theirs) ? membersOf([base, own, theirs]) : null;
    if (members === null) {
      conflicts.push([path, own, theirs]);
      return { own, theirs }[winner];
    }
    const entries = keysOf(members[1], members[2]).map((key) => {
      const [base, ownMember, theirs] = members.map((side) => side.get(key));
      return [key, merge(pathOf(path, own, key), base, ownMember, theirs)] as const;
    }).filter(([, value]) => value !== undefined);
    return Array.isArray(own) ? entries.map(([, item]) => item) : Object.fromEntries(entries);
  };
  return { value: merge("", sides.base, sides.own, sides.theirs), conflicts };
}

/** The keys of both, in the order of each: a variable can refer to those before it. */
function keysOf(own: Members, theirs: Members): string[] {
  const keys = [...theirs.keys()];
  let at = 0;
  for (const key of own.keys()) {
    if (theirs.has(key)) at = keys.indexOf(key) + 1;
    else keys.splice(at++, 0, key);
  }
  return keys;
}
