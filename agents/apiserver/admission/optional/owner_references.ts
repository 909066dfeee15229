/**
 * Setting ownerReferences requires permission to delete the object; blockOwnerDeletion requires
 * permission to update the owner's finalizers. Unchanged references are not checked. Off by
 * default.
 * Source: plugin/pkg/admission/gc (v1.36).
 */
import { equalJson } from "../../../api/json_values.ts";
import type { OwnerReference, UserInfo } from "../../../api/meta.ts";
import { pods } from "../../../api/resources.ts";
import { type Decide, inOrder, withDecisions } from "../../auth/decisions.ts";
import type { Dependencies } from "../../dependencies.ts";
import { type AdmissionPlugin, rejection } from "../admission.ts";
import type { AdmissionRequest } from "../../requests/admission_request.ts";

/** A permission for all owners also covers kinds that are not installed yet. */
const ANY_OWNER = { group: "*", resource: "*", namespace: "", name: "*" };

export const ownerReferences: AdmissionPlugin = {
  name: "OwnerReferencesPermissionEnforcement",
  validate(request, deps) {
    const { object, old, operation, resource, subresource } = request;
    if (object?.metadata === undefined || operation === "CONNECT") return;
    if (resource === pods && subresource === "status") return;
    const now = object.metadata.ownerReferences ?? [];
    const before = old?.metadata.ownerReferences ?? [];
    if (equalJson(now, before)) return;
    const held = now.filter((ref) =>
      ref.blockOwnerDeletion === true &&
      !before.some(({ uid, blockOwnerDeletion }) => uid === ref.uid && blockOwnerDeletion === true)
    );
    const { authorizer, served } = deps;
    const checkEach = (owners: readonly OwnerReference[]): void | Promise<void> => {
      const checked = inOrder(
        owners,
        (owner) =>
          withDecisions(authorizer, (decide) => checkHold({ decide, served }, request, owner)),
      );
      if (checked instanceof Promise) return checked.then(() => {});
    };
    const unchecked = withDecisions(authorizer, (decide) => {
      if (operation !== "CREATE" && !mayDelete(decide, request)) {
        throw refused(request, "cannot set an ownerRef on a resource you can't delete: , <nil>");
      }
      return held.length === 0 || mayFinalize(decide, request.user, ANY_OWNER) ? [] : held;
    });
    return unchecked instanceof Promise ? unchecked.then(checkEach) : checkEach(unchecked);
  },
};

function refused(request: AdmissionRequest, reason: string): Error {
  return rejection(request, reason);
}

function mayDelete(decide: Decide, request: AdmissionRequest): boolean {
  const { user, namespace, name, subresource, resource } = request;
  const { group, plural } = resource;
  return decide({
    user,
    verb: "delete",
    group,
    resource: plural,
    subresource,
    namespace,
    name,
  }).allowed;
}

function checkHold(
  deps: Pick<Dependencies, "served"> & { readonly decide: Decide },
  request: AdmissionRequest,
  { apiVersion, kind, name }: OwnerReference,
): void {
  const resource = deps.served.findKind(apiVersion, kind);
  if (resource === undefined) {
    throw refused(
      request,
      "cannot set blockOwnerDeletion in this case because cannot find RESTMapping for " +
        `APIVersion ${apiVersion} Kind ${kind}: no matches for kind "${kind}" in version ` +
        `"${apiVersion}"`,
    );
  }
  const namespace = resource.namespaced ? request.namespace : "";
  const owner = { group: resource.group, resource: resource.plural, namespace, name };
  if (mayFinalize(deps.decide, request.user, owner)) return;
  throw refused(
    request,
    "cannot set blockOwnerDeletion if an ownerReference refers to a resource you can't set " +
      "finalizers on: , <nil>",
  );
}

function mayFinalize(decide: Decide, user: UserInfo, owner: typeof ANY_OWNER): boolean {
  return decide({ user, verb: "update", subresource: "finalizers", ...owner }).allowed;
}
