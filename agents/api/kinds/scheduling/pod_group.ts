/**
 * The rules of pod groups: pods that are placed together, and how many it takes.
 * Source: pkg/apis/scheduling (v1beta1 of v1.37), its printers; the gates GenericWorkload,
 * GangScheduling and TopologyAwareWorkloadScheduling on. Fields of others are refused by name.
 */
import { findCondition } from "../../conditions.ts";
import type { Condition, KubeObject } from "../../meta.ts";
import {
  checkDns1123Label,
  checkDns1123Subdomain,
  checkQualifiedName,
  type NameCheck,
} from "../../names.ts";
import type { FieldError, Rules } from "../../resource.ts";
import type { PodGroupSpec as OlderSpec } from "../../schema/generated/scheduling_v1alpha2.ts";
import type {
  PodGroup as StoredPodGroup,
  PodGroupSchedulingConstraints,
  PodGroupSchedulingPolicy,
  PodGroupSpec,
  PodGroupTemplate,
} from "../../schema/generated/scheduling_v1beta1.ts";
import { ageColumn, column, nameColumn } from "../columns.ts";
import { validateConditions } from "../conditions.ts";
import { OWNERS_METADATA, ownStatus } from "../prepare.ts";
import { tooMany } from "../devices/requests.ts";
import { Problems } from "../problems.ts";

export type PodGroup = StoredPodGroup & { spec: Pick<OlderSpec, "podGroupTemplateRef"> };

/** The condition that tells whether a group has been placed. */
export const SCHEDULED = "PodGroupInitiallyScheduled";

/** Fields that are not supported yet, with the message for each. */
const NOT_SERVED = {
  resourceClaims: "claims shared by a group are not supported",
  priorityClassName: "a group's own priority is not supported, its pods' priorities count",
  priority: "a group's own priority is not supported, its pods' priorities count",
} as const;

/** Rejects fields of a group or its template that are not supported. */
export function refuseUnserved(
  problems: Problems,
  at: string,
  spec: PodGroupSpec | PodGroupTemplate,
): void {
  for (const [field, detail] of Object.entries(NOT_SERVED)) {
    const value: unknown = spec[field as keyof typeof NOT_SERVED];
    const isEmpty = value === undefined || value === null || value === "" ||
      (Array.isArray(value) && value.length === 0);
    if (!isEmpty) problems.forbidden(`${at}.${field}`, detail);
  }
  // Pods are evicted individually, as with the default.
  if (spec.disruptionMode !== undefined && spec.disruptionMode.single === undefined) {
    problems.forbidden(`${at}.disruptionMode`, "evicting a group as a whole is not supported");
  }
}

/** Validates the topology constraints: at most one node label. */
export function validateConstraints(
  problems: Problems,
  at: string,
  constraints: PodGroupSchedulingConstraints | null | undefined,
): void {
  const topology = constraints?.topology ?? [];
  const path = `${at}.topology`;
  if (tooMany(problems, path, topology.length, 1)) return;
  topology.forEach(({ key }, index) =>
    requireName(problems, `${path}[${index}].key`, key, checkQualifiedName)
  );
}

/** Validates the policy: exactly one, and a gang of at least one pod. */
export function validatePolicy(
  problems: Problems,
  at: string,
  policy: PodGroupSchedulingPolicy = {},
): void {
  const given = (["basic", "gang"] as const).filter((field) => policy[field] !== undefined);
  if (given.length === 0) problems.invalid(at, "", "must specify one of: `basic`, `gang`");
  if (given.length > 1) {
    problems.invalid(at, "{`basic`, `gang`}", "must specify exactly one of: `basic`, `gang`");
  }
  if (policy.gang === undefined) return;
  const { minCount = 0 } = policy.gang;
  const path = `${at}.gang.minCount`;
  if (minCount === 0) problems.required(path);
  else if (minCount < 1) problems.invalid(path, minCount, "must be greater than or equal to 1");
}

/** A name that must be there and be well formed. */
export function requireName(
  problems: Problems,
  path: string,
  value: string | undefined,
  check: NameCheck,
): void {
  if (!value) problems.required(path);
  else problems.checkName(path, value, check);
}

function validate(draft: KubeObject): FieldError[] {
  const problems = new Problems();
  const { spec } = draft as PodGroup;
  if (spec?.workloadRef) {
    const { workloadName, templateName } = spec.workloadRef;
    requireName(problems, "spec.workloadRef.workloadName", workloadName, checkDns1123Subdomain);
    requireName(problems, "spec.workloadRef.templateName", templateName, checkDns1123Label);
  }
  validatePolicy(problems, "spec.schedulingPolicy", spec?.schedulingPolicy);
  if (spec === undefined) return problems.errors;
  validateConstraints(problems, "spec.schedulingConstraints", spec.schedulingConstraints);
  refuseUnserved(problems, "spec", spec);
  return problems.errors;
}

function validateUpdate(draft: KubeObject, old: KubeObject): FieldError[] {
  const problems = new Problems();
  const fixed = [
    "workloadRef",
    "schedulingPolicy",
    "schedulingConstraints",
    "disruptionMode",
  ];
  for (const field of fixed) {
    problems.immutable(`spec.${field}`, draft.spec?.[field], old.spec?.[field]);
  }
  return problems.errors;
}

function validateStatusUpdate(draft: KubeObject): FieldError[] {
  const problems = new Problems();
  const { conditions, resourceClaimStatuses = [] } = (draft as PodGroup).status ?? {};
  validateConditions(problems, "status.conditions", conditions);
  resourceClaimStatuses.forEach(({ name }, index) => {
    const detail = "must match the name of an entry in `spec.resourceClaims`";
    problems.invalid(`status.resourceClaimStatuses[${index}].name`, name, detail);
  });
  return problems.errors;
}

function stateCell({ status }: KubeObject): string {
  const disrupted = findCondition<Condition>(status?.conditions, "DisruptionTarget");
  if (disrupted !== undefined) return disrupted.reason ?? "";
  const scheduled = findCondition<Condition>(status?.conditions, SCHEDULED);
  if (scheduled === undefined) return "Pending";
  return scheduled.status === "True" ? "Scheduled" : "Unschedulable";
}

export const podGroupRules: Rules = {
  ...ownStatus(),
  statusKeeps: OWNERS_METADATA,
  generationFields: [],
  validate,
  validateUpdate,
  validateStatusUpdate,
  columns: [
    nameColumn,
    column(
      "Policy",
      "Whether its pods start together.",
      ({ spec }) => spec?.schedulingPolicy?.gang === undefined ? "Basic" : "Gang",
    ),
    column(
      "Workload",
      "Name of its workload.",
      ({ spec }) => spec?.workloadRef?.workloadName ?? "<none>",
    ),
    column("Status", "Whether its pods are scheduled.", stateCell),
    ageColumn,
  ],
};
