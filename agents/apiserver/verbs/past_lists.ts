/** Decides how far back a user can list the history on disk. */
import type { CallTarget } from "../../api/call.ts";
import { groupResourceOf } from "../../api/resource_names.ts";
import { namespaces } from "../../api/resources.ts";
import { keyOf } from "../cache/lookup.ts";
import type { Dependencies } from "../dependencies.ts";
import { encodeKey } from "../registry.ts";
import { storeError } from "../storage/store_errors.ts";

/**
 * A permission in a namespace does not extend to an earlier namespace of the same name.
 * @returns null if the user may read the revision from the history on disk; otherwise the first
 *   revision that the user may read there
 * Errors: rejects with ApiError if the store can't be read.
 */
export async function laterStart(
  { authorizer, store }: Pick<Dependencies, "authorizer" | "store">,
  { namespace, resource, user }: CallTarget,
  revision: number,
): Promise<number | null> {
  if (namespace === "") return null;
  const key = encodeKey(keyOf({ resource: namespaces, namespace: "", name: namespace }));
  const found = await store.range({ kind: "range", key, keysOnly: true });
  if (found.kind !== "range") throw storeError(found, groupResourceOf(resource), "list");
  const created = found.kvs[0]?.createRevision ?? Infinity;
  if (created <= revision) return null;
  const { group, plural, version } = resource;
  const everywhere = { subresource: "", namespace: "", name: "" };
  const access = { user, verb: "list", group, version, resource: plural, ...everywhere };
  return (await authorizer.decide(access)).allowed ? null : created;
}
