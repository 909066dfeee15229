/**
 * Checks whether a webhook's rules, selectors and match conditions apply to a request.
 * Source: apiserver's webhook/generic and webhook/matchconditions (v1.36).
 */
import { withDecisions } from "../../auth/decisions.ts";
import type { PolicyDependencies } from "../../dependencies.ts";
import type { AdmissionRequest } from "../../requests/admission_request.ts";
import { rejection } from "../admission.ts";
import { bindingsOf } from "../bindings.ts";
import { meetsAll } from "../../expressions/conditions.ts";
import { matchRequest } from "../matching/match_request.ts";
import type { Shown, ShownRequest } from "../matching/shown_request.ts";
import type { Hook } from "./hooks.ts";

/**
 * @returns the objects in the version that the webhook matches; null if it does not apply
 * Errors: rejects with ApiError if a match condition or a conversion fails.
 */
export async function hookWants(
  deps: PolicyDependencies,
  hook: Hook,
  request: AdmissionRequest,
  versions: ShownRequest,
): Promise<Shown | null> {
  const resource = matchRequest(deps, hook.matcher, request);
  if (resource === null) return null;
  const shown = await versions.show(resource);
  if (hook.conditions.length === 0) return shown;
  const mayFail = hook.config.failurePolicy === "Ignore";
  const met = await withDecisions(
    deps.authorizer,
    (decide) => meetsAll(hook.conditions, bindingsOf(decide, request, shown), mayFail),
  );
  if (met.kind === "met") return shown;
  if (met.kind === "unmet") return null;
  throw rejection(request, met.message);
}
