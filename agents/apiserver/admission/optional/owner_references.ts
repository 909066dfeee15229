/**
 * Setting ownerReferences requires permission to delete the object; blockOwnerDeletion requires
 * permission to update the owner's finalizers. Unchanged references are not checked. Off by
 * default.
 * Source: plugin/pkg/admission/gc (v1.36).
 */
import { equalJson } from "../../../api/json_values.ts";
import type { OwnerReference } from "../../../api/meta.ts";
import { pods } from "../../../api/resources.ts";
import type { Authorizer } from "../../auth/authorize.ts";
import type { Dependencies } from "../../dependencies.ts";
import { type AdmissionPlugin, rejection } from "../admission.ts";
import type { AdmissionRequest } from "../../requests/admission_request.ts";

export const ownerReferences: AdmissionPlugin = {
  name: "OwnerReferencesPermissionEnforcement",
  validate(request, deps) {
    const { object, old, operation, resource, subresource } = request;
    if (object?.metadata === undefined || operation === "CONNECT") return;
    if (resource === pods && subresource === "status") return;
    const now = object.metadata.ownerReferences ?? [];
    const before = old?.metadata.ownerReferences ?? [];
    if (equalJson(now, before)) return;
    if (operation !== "CREATE" && !mayDelete(deps.authorizer, request)) {
      throw refused(request, "cannot set an ownerRef on a resource you can't delete: , <nil>");
    }
    const held = now.filter((ref) =>
      ref.blockOwnerDeletion === true &&
      !before.some(({ uid, blockOwnerDeletion }) => uid === ref.uid && blockOwnerDeletion === true)
    );
    const wrong = held.find((ref) => !mayHold(deps, request, ref));
    if (wrong === undefined) return;
    throw refused(
      request,
      "cannot set blockOwnerDeletion if an ownerReference refers to a resource you can't set " +
        "finalizers on: , <nil>",
    );
  },
};

function refused(request: AdmissionRequest, reason: string): Error {
  return rejection(request, reason);
}

function mayDelete(authorizer: Authorizer, request: AdmissionRequest): boolean {
  const { user, namespace, name, subresource, resource } = request;
  const { group, plural } = resource;
  return authorizer.authorize({
    user,
    verb: "delete",
    group,
    resource: plural,
    subresource,
    namespace,
    name,
  }).allowed;
}

function mayHold(
  deps: Pick<Dependencies, "authorizer" | "served">,
  request: AdmissionRequest,
  owner: OwnerReference,
): boolean {
  const resource = deps.served.findKind(owner.apiVersion, owner.kind);
  if (resource === undefined) return false;
  return deps.authorizer.authorize({
    user: request.user,
    verb: "update",
    group: resource.group,
    resource: resource.plural,
    subresource: "finalizers",
    namespace: resource.namespaced ? request.namespace : "",
    name: owner.name,
  }).allowed;
}
