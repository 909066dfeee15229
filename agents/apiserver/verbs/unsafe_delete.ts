/**
 * DELETE with `ignoreStoreReadErrorWithClusterBreakingPotential`: removes a stored value that can't
 * be decrypted or decoded, without admission, finalizers or a grace period. Readable objects are
 * not removed.
 * Source: apiserver's registry/generic/registry/corrupt_obj_deleter.go (v1.37).
 */
import type { CallTarget, DeleteOptions } from "../../api/call.ts";
import type { KubeObject } from "../../api/meta.ts";
import { groupResourceOf } from "../../api/resource_names.ts";
import { type ApiError, conflict, invalid, success } from "../../api/status.ts";
import { authorize } from "../auth/authorize_request.ts";
import type { WriteDependencies } from "../dependencies.ts";
import type { VerbResponse } from "../storage/responses.ts";
import { commitDelete } from "../storage/commit.ts";
import { waitFresh } from "../storage/store_errors.ts";
import { readCurrent } from "./get.ts";

const OPTION = "ignoreStoreReadErrorWithClusterBreakingPotential";
const VERB = "unsafe-delete-ignore-read-errors";
const AUDIT_KEY = "apiserver.k8s.io/unsafe-delete-ignore-read-error";
const EXCLUDED = [
  "propagationPolicy",
  "orphanDependents",
  "gracePeriodSeconds",
  "preconditions",
] as const;

export function isUnsafe(options: DeleteOptions): boolean {
  return options[OPTION] === true;
}

/** The 422 for a request that can't have the option. */
export function unsafeRefused(...details: readonly string[]): ApiError {
  return invalid(
    { group: "meta.k8s.io", kind: "DeleteOptions" },
    "",
    details.map((detail) => ({ type: "invalid", path: OPTION, value: true, detail })),
  );
}

/** Errors: rejects with ApiError; 403 without the verb, 409 if the object is readable. */
export async function deleteUnreadable(
  deps: WriteDependencies,
  target: CallTarget,
  options: DeleteOptions,
): Promise<VerbResponse> {
  const others = EXCLUDED.filter((field) => options[field] !== undefined);
  if (others.length > 0) {
    throw unsafeRefused(...others.map((field) => `cannot be set together with .${field}`));
  }
  const { resource, user, namespace, name } = target;
  const { group, version, plural } = resource;
  target.auditAnnotations?.set(AUDIT_KEY, "");
  const access = { group, version, resource: plural, subresource: "", namespace, name };
  await authorize(deps.authorizer, {}, { ...access, user, verb: VERB });
  await waitFresh(deps.watchCache);
  const current = await readCurrent(deps, target);
  const of = groupResourceOf(resource);
  if (!current.isUnreadable) {
    const detail = "unsafe deletion is not allowed because the object is decodable from storage";
    throw conflict(of, name, detail);
  }
  const parts = { resource, current, caller: target.caller };
  if (!options.dryRun?.length && await commitDelete(deps, parts) === null) {
    throw conflict(of, name);
  }
  return { kind: "plain", object: success(of, name) as unknown as KubeObject, created: false };
}
