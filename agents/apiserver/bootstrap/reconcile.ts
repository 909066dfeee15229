/**
 * PURE. The permissions and subjects that a stored default role or binding lacks compared with this
 * release.
 * Source: component-helpers' auth/rbac/reconciliation (v1.36).
 */
import type { KubeObject } from "../../api/meta.ts";
import type {
  ClusterRole,
  ClusterRoleBinding,
  Subject,
} from "../../api/schema/generated/rbac_v1.ts";
import { copyJson, equalJson } from "../../api/json_values.ts";
import { missingRights } from "../auth/rbac/missing_rights.ts";

const AUTO_UPDATE = "rbac.authorization.kubernetes.io/autoupdate";

export type Reconciliation =
  | { readonly kind: "keep" }
  | { readonly kind: "update"; readonly object: KubeObject }
  /** The role of a binding is immutable. */
  | { readonly kind: "recreate" };

const KEEP: Reconciliation = { kind: "keep" };

/**
 * Adds missing permissions, subjects, labels and annotations; additions by users are retained.
 * Nothing changes if the `autoupdate` annotation is "false".
 */
export function reconcile(found: KubeObject, wanted: KubeObject): Reconciliation {
  if (found.metadata.annotations?.[AUTO_UPDATE] === "false") return KEEP;
  if (wanted.roleRef !== undefined && !equalJson(found.roleRef, wanted.roleRef)) {
    return { kind: "recreate" };
  }
  const object = copyJson(found);
  const { labels, annotations } = wanted.metadata;
  object.metadata.labels = { ...labels, ...object.metadata.labels };
  object.metadata.annotations = { ...annotations, ...object.metadata.annotations };
  if (wanted.roleRef === undefined) completeRole(object as ClusterRole, wanted as ClusterRole);
  else completeBinding(object as ClusterRoleBinding, wanted as ClusterRoleBinding);
  return equalJson(object, found) ? KEEP : { kind: "update", object };
}

function completeRole(role: ClusterRole, wanted: ClusterRole): void {
  if (wanted.aggregationRule === undefined) {
    delete role.aggregationRule;
    if (equalJson(role.rules, wanted.rules)) return;
    const missing = [...missingRights(role.rules ?? [], wanted.rules ?? [])];
    if (missing.length > 0) role.rules = [...role.rules ?? [], ...copyJson(missing)];
    return;
  }
  // The aggregation controller owns the rules of an aggregated role.
  const selectors = role.aggregationRule?.clusterRoleSelectors ?? [];
  const missing = (wanted.aggregationRule.clusterRoleSelectors ?? [])
    .filter((selector) => !selectors.some((one) => equalJson(one, selector)));
  if (missing.length === 0) return;
  role.aggregationRule = { clusterRoleSelectors: [...selectors, ...copyJson(missing)] };
}

function completeBinding(binding: ClusterRoleBinding, wanted: ClusterRoleBinding): void {
  const has = binding.subjects ?? [];
  const isKnown = (subject: Subject) => has.some((one) => equalJson(one, subject));
  const missing = (wanted.subjects ?? []).filter((one) => !isKnown(one));
  if (missing.length > 0) binding.subjects = [...has, ...copyJson(missing)];
}
