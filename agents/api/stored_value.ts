/**
 * The values of objects in a store: JSON, or protobuf in its envelope as kube-apiserver stores the
 * built-in kinds. Both lack the resourceVersion, which is the revision of the key.
 * Source: apiserver's storage/etcd3 and its versioner (v1.36).
 */
import { parseExactJson } from "./large_integers.ts";
import type { KubeObject } from "./meta.ts";
import { isObject } from "./patch/merge_patch.ts";
import { typeOfKind } from "./schema/fields.ts";
import { decodeStoredProtobuf, hasMagic } from "./schema/protobuf.ts";
import { fillZeroValues } from "./schema/zero_values.ts";

const decoder = new TextDecoder();

/** @returns a private object; null if the value is encrypted, or is not an object with metadata */
export function decodeStoredValue(value: Uint8Array): KubeObject | null {
  if (hasMagic(value)) {
    const decoded = decodeStoredProtobuf(value);
    if (decoded.kind === "malformed") return null;
    const object = decoded.value as KubeObject;
    fillZeroValues(typeOfKind(object.apiVersion!, object.kind!)!.fullName, object);
    return isObject(object.metadata) ? object : null;
  }
  try {
    const object = parseExactJson(decoder.decode(value));
    return isObject(object?.metadata) ? object : null;
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    throw error;
  }
}
