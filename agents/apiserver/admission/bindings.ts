/**
 * Variables of a request that CEL expressions of admission can use.
 * Source: apiserver's admission/plugin/cel/activation.go (v1.36).
 */
import { asClient } from "../../api/component_users.ts";
import type { UserInfo } from "../../api/meta.ts";
import { namespaces } from "../../api/resources.ts";
import {
  type AskAccess,
  authorizerValue,
  DYN,
  fromJson,
  requestResourceValue,
} from "../../cel/mod.ts";
import type { Decide } from "../auth/decisions.ts";
import type { WatchCache } from "../cache/watch_cache.ts";
import type { AdmissionRequest } from "../requests/admission_request.ts";
import { namespaceObjectOf } from "./matching/request_place.ts";
import type { Shown } from "./matching/shown_request.ts";
import { describeRequest } from "./webhooks/review.ts";
import type { Bindings } from "../expressions/expression.ts";

const NAMESPACE_META = [
  "name",
  "generateName",
  "namespace",
  "labels",
  "annotations",
  "creationTimestamp",
  "deletionGracePeriodSeconds",
  "deletionTimestamp",
  "generation",
  "resourceVersion",
  "finalizers",
] as const;

/** The variables for the objects, the request and the authorizer, in the version of a resource. */
export function bindingsOf(
  decide: Decide,
  request: AdmissionRequest,
  shown: Shown,
): Bindings {
  const { resource, subresource, namespace, name, user } = request;
  const checkAccess = accessCheckOf(decide, user);
  return {
    object: shown.object,
    oldObject: shown.old,
    request: describeRequest(request, shown.resource),
    authorizer: authorizerValue(checkAccess),
    "authorizer.requestResource": requestResourceValue(checkAccess, {
      group: resource.group,
      resource: resource.plural,
      subresource,
      namespace,
      name,
    }),
  };
}

/** The namespace in the form that policies use; null if the request has none. */
export function namespaceValue(watchCache: WatchCache, request: AdmissionRequest): unknown {
  if (request.resource === namespaces) return null;
  const found = namespaceObjectOf(watchCache, request);
  if (found === null) return null;
  const { metadata, spec, status } = found;
  const known = NAMESPACE_META.flatMap((field) =>
    metadata[field] === undefined ? [] : [[field, metadata[field]]]
  );
  return {
    metadata: { ...Object.fromEntries(known), UID: metadata.uid ?? "" },
    spec: { finalizers: spec?.finalizers ?? [] },
    status: { phase: status?.phase ?? "", conditions: status?.conditions ?? [] },
  };
}

/** An explicit null: variables without a value can't be read. */
export const NOTHING = fromJson(null, DYN);

function accessCheckOf(decide: Decide, client: UserInfo): AskAccess {
  return (question) => {
    const { verb, serviceAccount } = question;
    const user = serviceAccount === undefined ? asClient(client) : accountUser(serviceAccount);
    const decision = question.path === undefined
      ? decide({
        user,
        verb,
        group: question.group ?? "",
        resource: question.resource ?? "",
        subresource: question.subresource ?? "",
        namespace: question.namespace ?? "",
        name: question.name ?? "",
        fieldSelector: question.fieldSelector,
        labelSelector: question.labelSelector,
      })
      : decide({ user, verb, path: question.path });
    return { allowed: decision.allowed, reason: decision.reason ?? "", error: decision.error };
  };
}

function accountUser({ namespace, name }: { namespace: string; name: string }): UserInfo {
  return {
    name: `system:serviceaccount:${namespace}:${name}`,
    groups: [
      "system:serviceaccounts",
      `system:serviceaccounts:${namespace}`,
      "system:authenticated",
    ],
  };
}
