/**
 * Makes a create conditional on its parents: its namespace, and the definition of its kind. The
 * write that begins the deletion of a parent also writes a marker. A create checks its parents in
 * the caches, and its transaction requires that their markers are not newer than the caches. Other
 * updates of a parent write no marker, so they can't delay a create. Parents share a fixed number of
 * markers, which never have to be deleted.
 */
import type { Compare, RequestOp, Store, StoreFailure } from "../../../store/mod.ts";
import type { Resource } from "../../api/resource.ts";
import { customResourceDefinitions, namespaces } from "../../api/resources.ts";
import { encodeUtf8 } from "../../api/text/utf8.ts";
import type { StoredObject } from "../cache/stored_object.ts";

/** All servers of a store must agree on these two, and on the hash. */
const ROOT = "/balsa/deleted/";
const MARKERS = 256;

const KEYS = Array.from({ length: MARKERS }, (_, number) => encodeUtf8(`${ROOT}${number}`));

export interface Parents {
  readonly names: readonly string[];
  /** Errors: throws ApiError if the caches show that one is deleted or replaced. */
  readonly check: () => void;
}

function markerOf(name: string): Uint8Array {
  let hash = 0x811c9dc5;
  for (let at = 0; at < name.length; at++) hash = Math.imul(hash ^ name.charCodeAt(at), 0x01000193);
  return KEYS[(hash >>> 8) % MARKERS];
}

/** The operations that a deletion adds to its transaction; none unless it begins that of a parent. */
export function markDeletion(resource: Resource, before: StoredObject): readonly RequestOp[] {
  if (resource !== namespaces && resource !== customResourceDefinitions) return [];
  if (!before.isUnreadable && before.object.metadata.deletionTimestamp !== undefined) return [];
  const name = before.key.slice(before.key.lastIndexOf("/") + 1);
  return [{ kind: "put", key: markerOf(name), value: new Uint8Array(0) }];
}

/** @returns conditions that hold if no deletion of a parent has begun after the revision */
export function notDeletedAfter({ names }: Parents, revision: number): Compare[] {
  return names.map((name) => ({
    key: markerOf(name),
    target: "mod",
    result: "less",
    value: revision + 1,
  }));
}

/** True if the conditions of `notDeletedAfter` fail now. */
export async function hasNewerMarker(
  store: Pick<Store, "range">,
  { names }: Parents,
  revision: number,
): Promise<boolean | StoreFailure> {
  for (const name of names) {
    const response = await store.range({ kind: "range", key: markerOf(name) });
    if (response.kind !== "range") return response;
    if (response.kvs.some(({ modRevision }) => modRevision > revision)) return true;
  }
  return false;
}
