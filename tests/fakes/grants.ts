/** Gives users of a test's API server their permissions. */
import assert from "node:assert/strict";
import type { UserInfo } from "../../agents/api/meta.ts";
import type { PolicyRule } from "../../agents/api/schema/generated/rbac_v1.ts";
import type { RealApi } from "./api_server.ts";

export const RBAC_GROUP = "rbac.authorization.k8s.io";
export const RBAC = `/apis/${RBAC_GROUP}/v1`;

export function userNamed(name: string): UserInfo {
  return { name, groups: ["system:authenticated"] };
}

/** Resources, verbs and names are separated by commas. */
export function ruleOf(group: string, resources: string, verbs: string, names = ""): PolicyRule {
  return {
    apiGroups: [group],
    resources: resources.split(","),
    verbs: verbs.split(","),
    ...(names === "" ? {} : { resourceNames: names.split(",") }),
  };
}

/** Binds a new ClusterRole to a user, in one namespace or in all. */
export async function grant(
  api: RealApi,
  user: UserInfo,
  rules: readonly PolicyRule[],
  namespace = "",
): Promise<void> {
  const metadata = { generateName: "granted-" };
  const role = await api.ask("POST", `${RBAC}/clusterroles`, { metadata, rules });
  assert.equal(role.status, 201, role.text);
  const path = namespace === "" ? "clusterrolebindings" : `namespaces/${namespace}/rolebindings`;
  const bound = await api.ask("POST", `${RBAC}/${path}`, {
    metadata,
    roleRef: { apiGroup: RBAC_GROUP, kind: "ClusterRole", name: role.json.metadata.name },
    subjects: [{ apiGroup: RBAC_GROUP, kind: "User", name: user.name }],
  });
  assert.equal(bound.status, 201, bound.text);
}
