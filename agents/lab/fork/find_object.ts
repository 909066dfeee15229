/** PURE. Reads one object of an image or of a fork's store. */
import type { KubeObject } from "../../api/meta.ts";
import type { Resource } from "../../api/resource.ts";
import { storageKey, storagePrefix } from "../../apiserver/registry.ts";
import { decodeEntry, type Image } from "./image.ts";

export function findObject(
  entries: Image["entries"],
  resource: Resource,
  { namespace = "", name = "" }: { readonly namespace?: string; readonly name?: string },
): KubeObject | undefined {
  const key = storageKey(storagePrefix(resource), resource.namespaced ? namespace : "", name);
  const entry = entries.get(key);
  return entry && decodeEntry(entry);
}
