/** JSON values as a whole: copied, compared, or kept from changing. */
import { areOtherDocuments, formsOf } from "./field_documents.ts";
import type { Json } from "./patch/outcome.ts";
import { objectMaker } from "./plain_objects.ts";

const newObject = objectMaker();

/** Freezes a JSON value; parts that are already frozen are assumed to be frozen completely. */
export function deepFreeze<T>(value: T): T {
  if (typeof value !== "object" || value === null || !Object.isExtensible(value)) return value;
  Object.freeze(value);
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length; i++) deepFreeze(value[i]);
  } else {
    for (const name in value) deepFreeze(value[name]);
  }
  return value;
}

/** A private, mutable copy of a JSON value. Only shared `fieldsV1` documents stay frozen. */
export function copyJson<T>(value: T): T {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) {
    const out = new Array(value.length);
    for (let i = 0; i < value.length; i++) out[i] = copyJson(value[i]);
    return out as T;
  }
  const out = newObject();
  for (const name in value) {
    const member = value[name];
    const isShared = typeof member !== "object" ||
      (name === "fieldsV1" && formsOf(member) !== undefined);
    const copy = isShared ? member : copyJson(member);
    // Assigning this name would set the prototype; a ConfigMap can contain it as a key.
    if (name === "__proto__") defineMember(out, name, copy);
    else out[name] = copy;
  }
  return out as T;
}

// V8 records no feedback for `value[name]` while all objects have an enumeration cache, and its
// optimised code can then be discarded in a loop. An object with an index has no such cache.
for (let i = 0; i < 100; i++) copyJson({ 0: i, name: i });

function defineMember(out: object, name: string, value: unknown): void {
  Object.defineProperty(out, name, { value, enumerable: true, writable: true, configurable: true });
}

/** The names of an object's members, in the order of `sort`. */
export function sortedKeys(object: object): string[] {
  return sortTexts(Object.keys(object));
}

/** Sorts in place, like `sort`, which takes several times as long for a few texts. */
export function sortTexts(texts: string[]): string[] {
  if (texts.length > 24) return texts.sort();
  for (let i = 1; i < texts.length; i++) {
    const text = texts[i];
    let at = i;
    for (; at > 0 && texts[at - 1] > text; at--) texts[at] = texts[at - 1];
    texts[at] = text;
  }
  return texts;
}

/** Deep equality of JSON values, regardless of the order of fields. */
export function equalJson(a: Json, b: Json): boolean {
  if (a === b) return true;
  if (!isJsonTree(a) || !isJsonTree(b)) return (a ?? null) === (b ?? null);
  if (Array.isArray(a) || Array.isArray(b)) return equalItems(a, b);
  let fields = 0;
  for (const name in a) {
    if (name === "fieldsV1" && areOtherDocuments(a[name], b[name])) return false;
    if (!Object.hasOwn(b, name) || !equalJson(a[name], b[name])) return false;
    fields++;
  }
  for (const _ in b) fields--;
  return fields === 0;
}

function isJsonTree(value: Json): boolean {
  return typeof value === "object" && value !== null;
}

function equalItems(a: Json, b: Json): boolean {
  if (!Array.isArray(a) || !Array.isArray(b) || a.length !== b.length) return false;
  for (let at = 0; at < a.length; at++) if (!equalJson(a[at], b[at])) return false;
  return true;
}

/**
 * Deep equality of API objects; absent, null and empty lists are equal. Decoding drops empty maps, so
 * that an empty object represents a struct that is set, as a pointer in Go.
 * Source: apimachinery's equality.Semantic.DeepEqual (v1.36).
 */
export function semanticEqual(a: Json, b: Json): boolean {
  if (a === b) return true;
  if (isEmpty(a) || isEmpty(b)) return isEmpty(a) && isEmpty(b);
  if (!isJsonTree(a) || !isJsonTree(b) || Array.isArray(a) !== Array.isArray(b)) return false;
  if (Array.isArray(a)) {
    if (a.length !== b.length) return false;
    for (let at = 0; at < a.length; at++) if (!semanticEqual(a[at], b[at])) return false;
    return true;
  }
  for (const name in a) {
    if (!semanticEqual(a[name], Object.hasOwn(b, name) ? b[name] : undefined)) return false;
  }
  for (const name in b) if (!Object.hasOwn(a, name) && !isEmpty(b[name])) return false;
  return true;
}

function isEmpty(value: Json): boolean {
  return (value ?? null) === null || Array.isArray(value) && value.length === 0;
}

/** A shallow copy without undefined members. */
export function compact<T extends object>(value: T): T {
  return Object.fromEntries(Object.entries(value).filter(([, item]) => item !== undefined)) as T;
}
