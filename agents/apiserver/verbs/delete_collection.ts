/**
 * DELETE of a collection: each selected object by the rules of a single delete. Objects that
 * another client has already deleted are skipped.
 */
import type { KubeObject } from "../../api/meta.ts";
import type { CallTarget, DeleteOptions, ListOptions } from "../../api/call.ts";
import { ApiError } from "../../api/status.ts";
import { isCached } from "../cache/lookup.ts";
import type { StoredObject } from "../cache/stored_object.ts";
import type { VerbResponse } from "../storage/responses.ts";
import type { WriteDependencies } from "../dependencies.ts";
import { deleteObject } from "./delete.ts";
import { listObjects } from "./list.ts";
import { isUnsafe, unsafeRefused } from "./unsafe_delete.ts";

/** Maximum number of concurrent deletions, and the stored bytes at which no further one starts. */
const PARALLEL = { objects: 64, bytes: 2 * 1024 * 1024 } as const;

/** Errors: rejects with the first ApiError that is not "not found". */
export async function deleteCollection(
  deps: WriteDependencies,
  target: CallTarget,
  options: DeleteOptions,
  list: ListOptions,
): Promise<VerbResponse> {
  if (isUnsafe(options)) {
    throw unsafeRefused(
      "is not allowed with DELETECOLLECTION, try again after removing the option",
    );
  }
  const found = await listObjects(deps, target, list);
  const items = found.items.filter(({ outline }) => isDeletable(target, outline));
  for (let at = 0; at < items.length;) {
    const running: Promise<void>[] = [];
    let bytes = 0;
    do {
      const stored = items[at++];
      const { namespace = "", name = "" } = stored.outline.metadata;
      // An object without a cache would be read from the store again.
      const known = isCached(target.resource) ? undefined : stored;
      running.push(deleteOne(deps, { ...target, namespace, name }, options, known));
      bytes += stored.size;
    } while (
      at < items.length && running.length < PARALLEL.objects && bytes < PARALLEL.bytes
    );
    await Promise.all(running);
  }
  return { ...found, items };
}

/** Warns of a protected object, which must not prevent the deletion of the others. */
function isDeletable({ resource, warnings }: CallTarget, { metadata }: KubeObject): boolean {
  const reason = resource.rules.whyUndeletable?.(metadata);
  if (reason !== undefined) warnings?.push(`${metadata.name}: ${reason}`);
  return reason === undefined;
}

async function deleteOne(
  deps: WriteDependencies,
  target: CallTarget,
  options: DeleteOptions,
  known: StoredObject | undefined,
): Promise<void> {
  try {
    await deleteObject(deps, target, options, { known });
  } catch (error) {
    if (!(error instanceof ApiError) || error.reason !== "NotFound") throw error;
  }
}
