/**
 * Rejects objects in missing or terminating namespaces, and the deletion of system namespaces.
 * Source: apiserver's plugin/namespace/lifecycle (v1.36).
 */
import { namespaces } from "../../api/resources.ts";
import { type ApiError, forbidden, notFound } from "../../api/status.ts";
import type { WatchCache } from "../cache/watch_cache.ts";
import { waitFresh } from "../storage/store_errors.ts";
import { cacheOf, keyOf } from "../cache/lookup.ts";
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
    if (!createsContent(request)) return undefined;
    const found = phaseOf(deps.watchCache, request.namespace);
    if (found === null && !deps.watchCache.isFresh) return checkAgain(request, deps.watchCache);
    refuse(request, found);
    return undefined;
  },
  // The namespace can have been emptied while the create waited for its turn or for a webhook.
  validate(request, deps) {
    if (createsContent(request)) refuse(request, phaseOf(deps.watchCache, request.namespace));
  },
};

function createsContent({ namespace, operation, resource }: AdmissionRequest): boolean {
  // Local reviews refer to a namespace, but are not created in it.
  return operation === "CREATE" && namespace !== "" && resource !== namespaces &&
    resource.group !== "authorization.k8s.io";
}

async function checkAgain(request: AdmissionRequest, watchCache: WatchCache): Promise<void> {
  await waitFresh(watchCache);
  refuse(request, phaseOf(watchCache, request.namespace));
}

function phaseOf(watchCache: WatchCache, name: string): "active" | "terminating" | null {
  const key = keyOf({ resource: namespaces, namespace: "", name });
  const stored = cacheOf(watchCache, namespaces).get(key);
  if (stored === undefined) return null;
  return stored.object.metadata.deletionTimestamp === undefined ? "active" : "terminating";
}

function refuse(request: AdmissionRequest, phase: "active" | "terminating" | null): void {
  if (phase === null) throw notFound({ group: "", resource: "namespaces" }, request.namespace);
  if (phase === "terminating") throw terminating(request);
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
