/**
 * Rejects policies and webhook configurations whose expressions do not compile. An expression that
 * failed before the update is accepted: it may be older than this server's language.
 * Source: pkg/apis/admissionregistration/validation (v1.36).
 */
import type { KubeObject } from "../../../api/meta.ts";
import type { FieldError, Resource } from "../../../api/resource.ts";
import {
  mutatingAdmissionPolicies,
  mutatingWebhookConfigurations,
  validatingAdmissionPolicies,
  validatingWebhookConfigurations,
} from "../../../api/resources.ts";
import { mutatingAdmissionPoliciesV1beta1 } from "../../../api/rows/optional.ts";
import { compileConditions } from "../../expressions/conditions.ts";
import { compileProblem, type Expression } from "../../expressions/expression.ts";
import type { AdmissionRequest } from "../../requests/admission_request.ts";
import { CONDITION_NAMES } from "../webhooks/hooks.ts";
import { compileValidating } from "./evaluate.ts";
import { compileMutating } from "./mutate.ts";
import type { PolicyBase } from "./policy.ts";

type Placed = readonly [string, Expression];

/** @param found the errors of the kind's rules; an expression that they reject is not reported again */
export function expressionErrors(
  resource: Resource,
  object: KubeObject,
  old: KubeObject | null,
  found: readonly FieldError[],
): FieldError[] {
  const placesOf = PLACES.get(resource);
  if (placesOf === undefined) return [];
  // Only expressions that were invalid before may remain so: a variable that they use may have
  // been removed.
  const failing = (old === null ? [] : placesOf(old))
    .filter(([, expression]) => compileProblem(expression) !== null);
  const known = new Set(failing.map(([, { source }]) => source));
  const rejected = new Set(found.map(({ path }) => path));
  return placesOf(object).flatMap(([path, expression]): FieldError[] => {
    if (rejected.has(path) || expression.source.trim() === "") return [];
    const problem = compileProblem(expression);
    if (problem === null || known.has(expression.source)) return [];
    return [{ type: "invalid", path, value: expression.source, detail: problem }];
  });
}

const PLACES = new Map([
  [validatingAdmissionPolicies, validationsOf],
  [mutatingAdmissionPolicies, mutationsOf],
  [mutatingAdmissionPoliciesV1beta1, mutationsOf],
  [validatingWebhookConfigurations, hooksOf],
  [mutatingWebhookConfigurations, hooksOf],
]);

export function expressionCauses(
  { resource, subresource, object, old }: AdmissionRequest,
  found: readonly FieldError[],
): readonly FieldError[] {
  if (subresource !== "") return found;
  return [...found, ...expressionErrors(resource, object!, old, found)];
}

const PATCH_FIELDS = new Map([
  ["JSONPatch", "jsonPatch"],
  ["ApplyConfiguration", "applyConfiguration"],
]);

function hooksOf({ webhooks = [] }: KubeObject): readonly Placed[] {
  return webhooks.flatMap(({ matchConditions = [] }: KubeObject, hook: number) =>
    compileConditions(matchConditions, CONDITION_NAMES).map((condition, at): Placed => [
      `webhooks[${hook}].matchConditions[${at}].expression`,
      condition,
    ])
  );
}

function sharedOf({ conditions, variables }: PolicyBase): readonly Placed[] {
  return [
    ...conditions.map((one, at): Placed => [`spec.matchConditions[${at}].expression`, one]),
    ...variables.map((one, at): Placed => [`spec.variables[${at}].expression`, one]),
  ];
}

function validationsOf(object: KubeObject): readonly Placed[] {
  const policy = compileValidating(object);
  return [
    ...sharedOf(policy),
    ...policy.validations.flatMap(({ check, messageExpression }, at): Placed[] => [
      [`spec.validations[${at}].expression`, check],
      ...(messageExpression === null
        ? []
        : [[`spec.validations[${at}].messageExpression`, messageExpression] as const]),
    ]),
    ...policy.annotations.map(({ value }, at): Placed => [
      `spec.auditAnnotations[${at}].valueExpression`,
      value,
    ]),
  ];
}

function mutationsOf(object: KubeObject): readonly Placed[] {
  const policy = compileMutating(object);
  return [
    ...sharedOf(policy),
    ...policy.mutations.flatMap(({ patchType, expression }, at): Placed[] => {
      const field = PATCH_FIELDS.get(patchType);
      return field === undefined ? [] : [[`spec.mutations[${at}].${field}.expression`, expression]];
    }),
  ];
}
