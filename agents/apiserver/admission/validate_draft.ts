/**
 * The end of a create or an update: one rejection with all causes, then the plugins that only
 * validate. A kind's own validation is pure; checks that need the CEL compiler, other objects or
 * the authorizer are rows of `KIND_CHECKS`.
 * Source: Validate and ValidateUpdate of upstream's registry strategies (v1.36).
 */
import type { FieldError, Resource } from "../../api/resource.ts";
import {
  customResourceDefinitions,
  mutatingWebhookConfigurations,
  validatingWebhookConfigurations,
} from "../../api/resources.ts";
import { invalid } from "../../api/status.ts";
import type { WriteDependencies } from "../dependencies.ts";
import type { AdmissionRequest } from "../requests/admission_request.ts";
import { validate } from "./admission.ts";
import { definitionCauses } from "./definition_rules.ts";
import { addKindWarnings } from "./kind_warnings.ts";
import { DEVICE_KINDS, deviceCauses } from "./nodes/device_selectors.ts";
import { expressionCauses } from "./policies/check_expressions.ts";
import {
  BINDING_KINDS,
  bindingCauses,
  POLICY_KINDS,
  policyCauses,
} from "./policies/param_access.ts";

type Causes = readonly FieldError[];

/** @returns all causes: those that the kind's rules have found, and its own */
type KindCheck = (
  request: AdmissionRequest,
  found: Causes,
  deps: WriteDependencies,
) => Causes | Promise<Causes>;

const KIND_CHECKS: ReadonlyMap<Resource, KindCheck> = new Map<Resource, KindCheck>([
  [customResourceDefinitions, definitionCauses],
  ...DEVICE_KINDS.map((kind) => [kind, deviceCauses] as const),
  [validatingWebhookConfigurations, expressionCauses],
  [mutatingWebhookConfigurations, expressionCauses],
  ...POLICY_KINDS.map((kind) => [kind, policyCauses] as const),
  ...BINDING_KINDS.map((kind) => [kind, bindingCauses] as const),
]);

/**
 * Returns a Promise only if a step waits.
 * @param found the errors of the metadata and of the kind's rules
 * @param isAdmitted true if plugins have seen the request as another kind, such as a Scale
 * Errors: throws or rejects with ApiError 422, or with the error of a plugin.
 */
export function validateDraft(
  deps: WriteDependencies,
  request: AdmissionRequest,
  found: Causes,
  isAdmitted = false,
): void | Promise<void> {
  const conclude = (causes: Causes) => {
    if (causes.length > 0) throw invalid(request.resource, request.name, causes);
    addKindWarnings(request);
    return isAdmitted ? undefined : validate(deps, request);
  };
  const causes = KIND_CHECKS.get(request.resource)?.(request, found, deps) ?? found;
  return causes instanceof Promise ? causes.then(conclude) : conclude(causes);
}
