/**
 * Rejects objects in missing or terminating namespaces, and the deletion of system namespaces.
 * Source: apiserver's plugin/namespace/lifecycle (v1.36).
 */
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
  { namespace }: AdmissionRequest,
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
  if ((request.namespaceUid ??= uid) === uid) return;
  const detail = `namespace ${request.namespace} was deleted and created again during the request`;
  throw conflict(groupResourceOf(request.resource), request.name, detail);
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
