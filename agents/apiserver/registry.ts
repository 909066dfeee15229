/**
 * Maps objects to keys of the store, and its revisions to resourceVersions.
 * Source: upstream's storage layout (default_storage_factory_builder.go, v1.36).
 */
import { shortLived } from "../../store/base/short_lived.ts";
import type { KubeObject } from "../api/meta.ts";
import { deepFreeze } from "../api/json_values.ts";
import type { Resource } from "../api/resource.ts";
import { optionalResources, resources, reviews } from "../api/resources.ts";
import { type ApiError, internalError } from "../api/status.ts";
import { encodeUtf8 } from "../api/text/utf8.ts";
import { isEncrypted, REGISTRY_ROOT } from "./store_keys.ts";

export { decodeKey, encodeKey, isEncrypted, REGISTRY_ROOT } from "./store_keys.ts";

/** The key prefix of Events, which are read from the store instead of a cache. */
export const EVENTS_PREFIX = `${REGISTRY_ROOT}events/`;

/** Plurals that differ from their names in the store. */
const SPECIAL_PREFIXES: Readonly<Record<string, string>> = {
  replicationcontrollers: "controllers",
  endpoints: "services/endpoints",
  nodes: "minions",
  services: "services/specs",
  ingresses: "ingress",
};

/** Groups whose keys contain their name, as those of custom resources do. */
const NAMED_GROUPS: readonly string[] = ["apiextensions.k8s.io", "apiregistration.k8s.io"];
/** All other built-in groups: upstream stores their resources by plural alone. */
export const UNNAMED_GROUPS: ReadonlySet<string> = new Set(
  [...resources, ...optionalResources, ...reviews].map(({ group }) => group)
    .filter((group) => !NAMED_GROUPS.includes(group)),
);

/** The resources of those groups, by their name in the store. */
const OWNERS = Map.groupBy(
  [...resources, ...optionalResources].filter(({ group }) => UNNAMED_GROUPS.has(group)),
  ({ plural }) => SPECIAL_PREFIXES[plural] ?? plural,
);

/** `/registry/pods/`, `/registry/example.com/widgets/`. */
export function storagePrefix(resource: Pick<Resource, "group" | "plural">): string {
  const { group, plural } = resource;
  const name = SPECIAL_PREFIXES[plural] ?? plural;
  // A custom resource in a built-in group must not get the keys of a built-in resource.
  const isTaken = OWNERS.get(name)?.every((one) => one.group !== group || one.plural !== plural);
  return `${REGISTRY_ROOT}${UNNAMED_GROUPS.has(group) && !isTaken ? name : `${group}/${plural}`}/`;
}

/** `/registry/pods/default/web-0`; a cluster-scoped object has no namespace part. */
export function storageKey(prefix: string, namespace: string, name: string): string {
  return namespace === "" ? prefix + name : `${prefix}${namespace}/${name}`;
}

/**
 * The resource prefix of a stored key, or null when it lies outside of the registry.
 * @param key full key, such as `/registry/services/specs/default/kubernetes`
 */
export function prefixOfKey(key: string): string | null {
  if (!key.startsWith(REGISTRY_ROOT)) return null;
  const first = key.indexOf("/", REGISTRY_ROOT.length);
  if (first < 0) return null;
  const head = key.slice(REGISTRY_ROOT.length, first);
  const isNested = head === "services" || head.includes(".");
  if (!isNested) return key.slice(0, first + 1);
  const second = key.indexOf("/", first + 1);
  return second < 0 ? null : key.slice(0, second + 1);
}

/** The resource of a stored key; null for a key outside of the registry. */
export function groupResourceOfKey(
  key: string,
): { readonly group: string; readonly resource: string } | null {
  const prefix = prefixOfKey(key);
  if (prefix === null) return null;
  const row = rowOfPrefix(prefix);
  if (row !== undefined) return { group: row.group, resource: row.plural };
  const [group, resource = group] = prefix.slice(REGISTRY_ROOT.length, -1).split("/");
  return group === resource ? { group: "", resource } : { group, resource };
}

const ROWS_BY_PREFIX = new Map<string, Resource>();

/** The storage resource of a key prefix; undefined for a custom resource. */
export function rowOfPrefix(prefix: string): Resource | undefined {
  if (ROWS_BY_PREFIX.size === 0) {
    for (const row of [...resources, ...optionalResources]) {
      if (row.storedAs === undefined) ROWS_BY_PREFIX.set(storagePrefix(row), row);
    }
  }
  return ROWS_BY_PREFIX.get(prefix);
}

/** The error for a value that no configured key can decrypt, or that is not an object. */
export function unreadable(
  { key, value }: { readonly key: string; readonly value: Uint8Array },
): ApiError {
  const verb = isEncrypted(value) ? "transform" : "decode";
  const reason = isEncrypted(value)
    ? "the provided value does not match any of the supported transformers"
    : "its value is not an object of this kind in JSON or protobuf";
  return internalError(`unable to ${verb} key ${JSON.stringify(key)}: ${reason}`);
}

/** The end of the range of all keys that start with `prefix`. */
export function encodePrefixEnd(prefix: string): Uint8Array {
  const end = encodeUtf8(prefix);
  end[end.length - 1]++;
  return end;
}

export function formatResourceVersion(revision: number): string {
  return String(revision);
}

/** @returns the revision, or null if the text is invalid. */
export function parseResourceVersion(text: string): number | null {
  if (!/^\d{1,16}$/.test(text)) return null;
  const revision = Number(text);
  return Number.isSafeInteger(revision) ? revision : null;
}

/** Prepares a draft for sharing between readers: sets its revision and freezes it completely. */
export function freezeStored(draft: KubeObject, revision: number): KubeObject {
  if (Object.isExtensible(draft.metadata)) {
    draft.metadata.resourceVersion = formatResourceVersion(revision);
  }
  return deepFreeze(draft);
}

const OPEN_BRACE = 0x7b;
const CLOSE_BRACE = 0x7d;
const METADATA_KEY = encodeUtf8('"metadata":');

/** The offset of the members of metadata in canonical bytes; -1 if the bytes are not canonical. */
function metadataStart(value: Uint8Array): number {
  const brace = value.indexOf(OPEN_BRACE, 1);
  const keyAt = brace - METADATA_KEY.length;
  if (keyAt < 0) return -1;
  for (let i = 0; i < METADATA_KEY.length; i++) {
    if (value[keyAt + i] !== METADATA_KEY[i]) return -1;
  }
  return brace + 1;
}

/**
 * The JSON that clients read: the stored bytes with the resourceVersion in their metadata.
 * @returns null for bytes that are not canonical
 */
export function spliceResourceVersion(value: Uint8Array, revision: number): Uint8Array | null {
  const at = metadataStart(value);
  if (at < 0) return null;
  const isEmpty = value[at] === CLOSE_BRACE;
  const member = `"resourceVersion":"${formatResourceVersion(revision)}"${isEmpty ? "" : ","}`;
  const out = shortLived(value.length + member.length);
  out.set(value.subarray(0, at));
  for (let i = 0; i < member.length; i++) out[at + i] = member.charCodeAt(i);
  out.set(value.subarray(at), at + member.length);
  return out;
}
