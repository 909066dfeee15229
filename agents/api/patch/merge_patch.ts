/**
 * JSON merge patch (RFC 7386): objects merge, null removes, everything else replaces. The inputs
 * are not modified.
 */
import type { Json, PatchOutcome } from "./outcome.ts";

/** @returns the patched document; malformed if the patch is not an object. */
export function applyMergePatch(target: Json, patch: Json): PatchOutcome {
  if (!isObject(patch)) return { kind: "malformed", message: "patch must be a JSON object" };
  return { kind: "patched", value: merge(target, patch) };
}

export function isObject(value: Json): value is Record<string, Json> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function merge(target: Json, patch: Json): Json {
  // A list is replaced; nulls in its objects are dropped, as in json-patch.v4.
  if (Array.isArray(patch)) return patch.map((item) => merge(undefined, item));
  if (!isObject(patch)) return patch;
  const result: Record<string, Json> = isObject(target) ? { ...target } : {};
  for (const key of Object.keys(patch)) {
    if (patch[key] === null) delete result[key];
    else {
      setOwn(
        result,
        key,
        merge(Object.hasOwn(result, key) ? result[key] : undefined, patch[key]),
      );
    }
  }
  return result;
}

/** Plain assignment would run the setter of `__proto__`. */
export function setOwn(object: Record<string, Json>, key: string, value: Json): void {
  if (key === "__proto__") {
    Object.defineProperty(object, key, {
      value,
      enumerable: true,
      configurable: true,
      writable: true,
    });
  } else {
    object[key] = value;
  }
}
