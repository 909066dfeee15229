/**
 * NamespaceAutoProvision creates the namespace of an object if it is missing, except for a dry run;
 * NamespaceExists rejects such an object. Both are off by default: NamespaceLifecycle rejects, too.
 * Source: plugin/pkg/admission/namespace/{autoprovision,exists} (v1.36).
 */
import { namespaces } from "../../../api/resources.ts";
import { ApiError, notFound } from "../../../api/status.ts";
import type { WatchCache } from "../../cache/watch_cache.ts";
import type { WriteDependencies } from "../../dependencies.ts";
import { waitFresh } from "../../storage/store_errors.ts";
import { cachedObject } from "../../cache/lookup.ts";
import { type AdmissionPlugin, rejection } from "../admission.ts";
import type { AdmissionRequest } from "../../requests/admission_request.ts";

export const namespaceAutoProvision: AdmissionPlugin = {
  name: "NamespaceAutoProvision",
  admit(request, deps) {
    if (request.operation !== "CREATE" || request.dryRun || !isInNamespace(request)) return;
    if (isThere(deps.watchCache, request)) return;
    return provision(deps, request);
  },
};

export const namespaceExists: AdmissionPlugin = {
  name: "NamespaceExists",
  validate(request, deps) {
    const { operation } = request;
    if (operation === "CONNECT" || !isInNamespace(request) || isThere(deps.watchCache, request)) {
      return;
    }
    return insist(deps.watchCache, request);
  },
};

function isInNamespace({ namespace, resource }: AdmissionRequest): boolean {
  return namespace !== "" && resource !== namespaces;
}

function isThere(watchCache: WatchCache, { namespace: name }: AdmissionRequest): boolean {
  return cachedObject(watchCache, namespaces, { name }) !== undefined;
}

/** Errors: rejects with ApiError 403 if the namespace can't be created. */
async function provision(deps: WriteDependencies, request: AdmissionRequest): Promise<void> {
  await waitFresh(deps.watchCache);
  if (isThere(deps.watchCache, request)) return;
  const { namespace: name } = request;
  try {
    await deps.createNamespace(name);
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    if (error.reason === "AlreadyExists") return;
    throw rejection(request, error.message);
  } finally {
    // The following plugins must find it.
    await waitFresh(deps.watchCache);
  }
}

/** Errors: rejects with ApiError 404. */
async function insist(watchCache: WatchCache, request: AdmissionRequest): Promise<void> {
  await waitFresh(watchCache);
  if (!isThere(watchCache, request)) {
    throw notFound({ group: "", resource: "namespaces" }, request.namespace);
  }
}
