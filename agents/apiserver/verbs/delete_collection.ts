/**
 * DELETE of a collection: each selected object by the rules of a single delete. Objects that
 * another client has already deleted are skipped.
 */
import type { CallTarget, DeleteOptions, ListOptions } from "../../api/call.ts";
import { ApiError } from "../../api/status.ts";
import type { VerbResponse } from "../storage/responses.ts";
import type { WriteDependencies } from "../dependencies.ts";
import { deleteObject } from "./delete.ts";
import { listObjects } from "./list.ts";
import { isUnsafe, unsafeRefused } from "./unsafe_delete.ts";

/** Maximum number of concurrent deletions. */
const PARALLEL = 64;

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
  for (let at = 0; at < found.items.length; at += PARALLEL) {
    const slice = found.items.slice(at, at + PARALLEL);
    await Promise.all(slice.map((stored) => {
      const { namespace = "", name = "" } = stored.object.metadata;
      return deleteOne(deps, { ...target, namespace, name }, options);
    }));
  }
  return found;
}

async function deleteOne(
  deps: WriteDependencies,
  target: CallTarget,
  options: DeleteOptions,
): Promise<void> {
  try {
    await deleteObject(deps, target, options);
  } catch (error) {
    if (!(error instanceof ApiError) || error.reason !== "NotFound") throw error;
  }
}
