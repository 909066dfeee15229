/**
 * PURE. A draft as its differences from an object that both threads have: the replaced version, or
 * an earlier object of its template. The main thread needs each object for its watchers; this way it
 * parses only what is new, and the other parts stay shared in memory.
 *
 *   delta := 0                   the value of the base
 *          | [value]             another value
 *          | [[delta, …], 0]     a list, item by item
 *          | {name: delta, …}    an object, member by member
 *          | "JSON"              a shared `fieldsV1` document
 */
import { formsOf, sharedDocument, shareLeaves } from "../../api/field_documents.ts";
import { parseExactJson } from "../../api/large_integers.ts";
import type { KubeObject } from "../../api/meta.ts";
import { isObject } from "../../api/patch/merge_patch.ts";
import type { Json } from "../../api/patch/outcome.ts";
import { objectMaker } from "../../api/plain_objects.ts";

export type Delta = Json;

const SAME = 0;
/** Parts down to an entry of the managed fields are divided even without a base. */
const DIVIDED_LEVELS = 4;

const newObject = objectMaker();

export function deltaOf(draft: KubeObject, base: KubeObject | undefined): Delta {
  return differences(draft, base, DIVIDED_LEVELS);
}

/** @returns an object that is private, as is its metadata; other parts can be those of the base */
export function draftOf(delta: Delta, base: KubeObject | undefined): KubeObject {
  const draft = rebuild(delta, base);
  return { ...draft, metadata: { ...draft.metadata } };
}

function differences(value: Json, base: Json, levels: number): Delta {
  if (value === base) return SAME;
  if (typeof value !== "object" || value === null) return [value];
  const forms = formsOf(value);
  if (forms !== undefined) return forms.text;
  if (Array.isArray(value)) {
    const isList = Array.isArray(base);
    if (!isList && levels <= 0) return [value];
    const items = value.map((item, i) =>
      differences(item, isList ? base[i] : undefined, levels - 1)
    );
    const isSame = isList && base.length === items.length && items.every((one) => one === SAME);
    return isSame ? SAME : [items, 0];
  }
  const hasBase = isObject(base);
  if ((!hasBase && levels <= 0) || Object.hasOwn(value, "__proto__")) return [value];
  const members: Delta = {};
  let [isSame, count] = [hasBase, 0];
  for (const name in value) {
    if (value[name] === undefined) continue;
    const member = differences(value[name], hasBase ? base[name] : undefined, levels - 1);
    members[name] = member;
    if (member !== SAME) isSame = false;
    count++;
  }
  if (!isSame) return members;
  for (const name in base) if (base[name] !== undefined) count--;
  return count === 0 ? SAME : members;
}

function rebuild(delta: Delta, base: Json): Json {
  if (delta === SAME) return base;
  if (typeof delta === "string") {
    return sharedDocument(delta, () => shareLeaves(parseExactJson(delta)));
  }
  if (Array.isArray(delta)) {
    if (delta.length === 1) return delta[0];
    return delta[0].map((item: Delta, i: number) => rebuild(item, base?.[i]));
  }
  const object = newObject();
  for (const name in delta) {
    // A base that was decoded again can lack empty fields.
    const member = rebuild(delta[name], base?.[name]);
    if (member !== undefined) object[name] = member;
  }
  return object;
}
