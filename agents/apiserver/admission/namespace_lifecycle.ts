/**
 * Rejects objects in missing or terminating namespaces, and the deletion of system namespaces.
 * Source: apiserver's plugin/namespace/lifecycle (v1.36).
 */
import type { CallTarget } from "../../api/call.ts";
import type { KubeObject } from "../../api/meta.ts";
import { groupResourceOf } from "../../api/resource_names.ts";
import { namespaces } from "../../api/resources.ts";
import { type ApiError, conflict, forbidden, notFound } from "../../api/status.ts";
import type { WatchCache } from "../cache/watch_cache.ts";
import { waitFresh } from "../storage/store_errors.ts";
import { cachedObject } from "../cache/lookup.ts";
import { type AdmissionPlugin, rejection } from "./admission.ts";
import type { AdmissionRequest } from "../requests/admission_request.ts";

/** Namespaces that a cluster can't be without. */
const IMMORTAL: ReadonlySet<string> = new Set(["default", "kube-system", "kube-public"]);

export const namespaceLifecycle: AdmissionPlugin = {
  name: "NamespaceLifecycle",
  admit(request, deps) {
    const isNamespace = request.resource === namespaces;
    if (isNamespace && request.operation === "DELETE" && IMMORTAL.has(request.name)) {
      throw forbidden(
        { group: "", resource: "namespaces" },
        request.name,
        "this namespace may not be deleted",
      );
    }
    if (isNamespace && request.operation === "CREATE") request.needsEmptyNamespace = true;
    if (!createsContent(request)) return undefined;
    const { watchCache } = deps;
    if (watchCache.isFresh || namespaceOf(request, watchCache) !== undefined) {
      return checkNamespace(request, watchCache);
    }
    return waitFresh(watchCache).then(() => checkNamespace(request, watchCache));
  },
};

function createsContent({ namespace, operation, resource }: AdmissionRequest): boolean {
  // Local reviews refer to a namespace, but are not created in it.
  return operation === "CREATE" && namespace !== "" && resource !== namespaces &&
    resource.group !== "authorization.k8s.io";
}

function namespaceOf(
  { namespace }: Pick<CallTarget, "namespace">,
  watchCache: WatchCache,
): KubeObject | undefined {
  return cachedObject(watchCache, namespaces, { name: namespace });
}

/**
 * Checks that the namespace of a create is active, and the same as at the first check. The commit
 * checks again.
 * Errors: throws ApiError 403, 404, 409.
 */
export function checkNamespace(request: AdmissionRequest, watchCache: WatchCache): void {
  const found = namespaceOf(request, watchCache);
  if (found === undefined) throw notFound(groupResourceOf(namespaces), request.namespace);
  const { deletionTimestamp, uid = "" } = found.metadata;
  if (deletionTimestamp !== undefined) throw terminating(request);
  if ((request.namespaceUid ??= uid) !== uid) throw replaced(request);
}

/** @returns undefined if the target has no namespace, or if that is unknown */
export function namespaceUidOf(target: CallTarget, watchCache: WatchCache): string | undefined {
  return target.namespace === "" ? undefined : namespaceOf(target, watchCache)?.metadata.uid;
}

/**
 * For the next attempt of an update, which was not authorized in another namespace of that name.
 * @param uid from `namespaceUidOf`, before the first attempt
 * Errors: throws ApiError 409.
 */
export function refuseNextNamespace(
  target: CallTarget,
  watchCache: WatchCache,
  uid: string | undefined,
): void {
  if (uid === undefined) return;
  if ((namespaceUidOf(target, watchCache) ?? uid) !== uid) throw replaced(target);
}

function replaced(target: Pick<CallTarget, "name" | "namespace" | "resource">): ApiError {
  const detail = `namespace ${target.namespace} was deleted and created again during the request`;
  return conflict(groupResourceOf(target.resource), target.name, detail);
}

function terminating(request: AdmissionRequest): ApiError {
  const { namespace } = request;
  const reason = `unable to create new content in namespace ${namespace} ` +
    "because it is being terminated";
  const error = rejection(request, reason);
  const details = (error.status.details ??= {});
  details.causes = [
    ...(details.causes ?? []),
    {
      reason: "NamespaceTerminating",
      message: `namespace ${namespace} is being terminated`,
      field: "metadata.namespace",
    },
  ];
  return error;
}
