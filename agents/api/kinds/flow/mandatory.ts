/**
 * The FlowSchemas and priority levels that give every request a level, and administrators one
 * without a limit. Their specs are fixed.
 * Source: apiserver's apis/flowcontrol/bootstrap/default.go (v1.36).
 */
import type {
  FlowSchemaSpec,
  PriorityLevelConfigurationSpec,
} from "../../schema/generated/flowcontrol_v1.ts";

/** Rules that match all requests. */
export const EVERYTHING = {
  resourceRules: [{
    verbs: ["*"],
    apiGroups: ["*"],
    resources: ["*"],
    clusterScope: true,
    namespaces: ["*"],
  }],
  nonResourceRules: [{ verbs: ["*"], nonResourceURLs: ["*"] }],
};

function rulesFor(...groups: string[]): FlowSchemaSpec["rules"] {
  return [{ subjects: groups.map((name) => ({ kind: "Group", group: { name } })), ...EVERYTHING }];
}

export const MANDATORY_SCHEMAS: ReadonlyMap<string, FlowSchemaSpec> = new Map<
  string,
  FlowSchemaSpec
>([
  ["exempt", {
    priorityLevelConfiguration: { name: "exempt" },
    matchingPrecedence: 1,
    rules: rulesFor("system:masters"),
  }],
  ["catch-all", {
    priorityLevelConfiguration: { name: "catch-all" },
    matchingPrecedence: 10_000,
    distinguisherMethod: { type: "ByUser" },
    rules: rulesFor("system:unauthenticated", "system:authenticated"),
  }],
]);

/** Administrators can change the field `exempt`. */
export const MANDATORY_LEVELS: ReadonlyMap<string, PriorityLevelConfigurationSpec> = new Map<
  string,
  PriorityLevelConfigurationSpec
>([
  ["exempt", { type: "Exempt", exempt: { nominalConcurrencyShares: 0, lendablePercent: 0 } }],
  ["catch-all", {
    type: "Limited",
    limited: { nominalConcurrencyShares: 5, lendablePercent: 0, limitResponse: { type: "Reject" } },
  }],
]);
