/**
 * The end of a create or an update: one rejection with all causes, then the plugins that only
 * validate. A kind's own validation is pure; checks that need the CEL compiler, other objects or
 * the authorizer are added here.
 * Source: Validate and ValidateUpdate of upstream's registry strategies (v1.36).
 */
import type { FieldError } from "../../api/resource.ts";
import { customResourceDefinitions, deviceClasses } from "../../api/resources.ts";
import { invalid } from "../../api/status.ts";
import type { WriteDependencies } from "../dependencies.ts";
import type { AdmissionRequest } from "../requests/admission_request.ts";
import { validate } from "./admission.ts";
import { definitionErrors } from "./definition_rules.ts";
import { addKindWarnings } from "./kind_warnings.ts";
import { deviceAccessErrors } from "./nodes/device_access.ts";
import { deviceSelectorErrors } from "./nodes/device_selectors.ts";
import { expressionErrors } from "./policies/check_expressions.ts";

type Causes = readonly FieldError[];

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
  const causes = allCauses(deps, request, found);
  return causes instanceof Promise ? causes.then(conclude) : conclude(causes);
}

function allCauses(
  deps: WriteDependencies,
  request: AdmissionRequest,
  found: Causes,
): Causes | Promise<Causes> {
  const { resource, subresource, object, old } = request;
  if (resource.group === deviceClasses.group) {
    const selectors = deviceSelectorErrors(request, found);
    return [...deviceAccessErrors(request, deps), ...found, ...selectors];
  }
  if (subresource !== "") return found;
  if (resource === customResourceDefinitions) {
    return definitionErrors(request, found, deps.clock).then((errors) => [...found, ...errors]);
  }
  const errors = expressionErrors(resource, object!, old, found);
  return errors.length === 0 ? found : [...found, ...errors];
}
