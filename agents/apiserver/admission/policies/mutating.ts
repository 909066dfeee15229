/**
 * The plugin that lets MutatingAdmissionPolicies change drafts, one after the other. Never costs a
 * request anything where no policy is bound; never patches where there is no object.
 * Source: apiserver's admission/plugin/policy/mutating/dispatcher.go (v1.36).
 */
import {
  mutatingAdmissionPolicies,
  mutatingAdmissionPolicyBindings,
} from "../../../api/resources.ts";
import { type ApiError, forbidden } from "../../../api/status.ts";
import { copyJson, equalJson } from "../../../api/json_values.ts";
import type { Dependencies, PolicyDependencies } from "../../dependencies.ts";
import { groupResourceOf } from "../../../api/resource_names.ts";
import { type AdmissionPlugin, beginTurn, endTurn, reinvoke } from "../admission.ts";
import type { AdmissionRequest } from "../../requests/admission_request.ts";
import { meetsAll } from "../../expressions/conditions.ts";
import { lazyVariables, newBudget, OutOfBudget } from "../../expressions/expression.ts";
import { asShownBy, hasOwnKind } from "../matching/request_place.ts";
import { takeDraft } from "../matching/take_draft.ts";
import { type Invocation, invocationBindings, invocationsFor } from "./invocations.ts";
import { compileMutating, mutate, type MutatingPolicy, type Mutation } from "./mutate.ts";
import { type BoundPolicy, type PolicyBinding, PolicySource } from "./policy.ts";

const NAME = "MutatingAdmissionPolicy";

const source = new PolicySource(
  { policies: mutatingAdmissionPolicies, bindings: mutatingAdmissionPolicyBindings },
  compileMutating,
);

export const mutatingPolicies: AdmissionPlugin = {
  name: NAME,
  admit(request, deps) {
    const bound = source.boundFor(deps, request);
    if (bound.length === 0 || request.object === null) return;
    mutateAll(deps, bound, request);
  },
};

interface Problem {
  readonly policy: MutatingPolicy;
  readonly binding: PolicyBinding | null;
  readonly message: string;
}

/** Errors: throws ApiError with the first problem of a policy whose failure policy is Fail. */
function mutateAll(
  deps: PolicyDependencies,
  bound: readonly BoundPolicy<MutatingPolicy>[],
  request: AdmissionRequest,
): void {
  const round = beginTurn(request, NAME);
  const { invocations, problems: wrong } = invocationsFor(deps, bound, request);
  const problems: Problem[] = [...wrong];
  for (const invocation of invocations) {
    const { policy, binding } = invocation;
    const met = meetsAll(
      policy.conditions,
      invocationBindings(deps, request, invocation),
      policy.mayFail,
    );
    if (met.kind === "failed") problems.push({ policy, binding, message: met.message });
    if (met.kind !== "met") continue;
    const id = `${NAME} ${policy.name}/${binding.name}/${idOf(invocation)}`;
    if (round.isSecond && !round.due.has(id)) continue;
    const isChanged = invoke(deps, request, {
      invocation,
      fail: (message) => problems.push({ policy, binding, message }),
    });
    if (isChanged) reinvoke(round);
    if (policy.spec.reinvocationPolicy === "IfNeeded") round.reinvocable.add(id);
  }
  endTurn(request, NAME);
  const [first] = problems.filter(({ policy }) => !policy.mayFail);
  if (first !== undefined) throw refusal(request, first);
}

function idOf({ param }: Invocation<MutatingPolicy>): string {
  return param === null ? "" : `${param.metadata.namespace ?? ""}/${param.metadata.name}`;
}

/** @returns whether the draft has changed */
function invoke(
  deps: Pick<Dependencies, "authorizer" | "watchCache">,
  request: AdmissionRequest,
  parts: {
    readonly invocation: Invocation<MutatingPolicy>;
    readonly fail: (message: string) => void;
  },
): boolean {
  const { invocation, fail } = parts;
  const before = copyJson(request.object!);
  for (const mutation of invocation.policy.mutations) {
    const message = apply(deps, request, { invocation, mutation });
    if (message !== null) fail(message);
  }
  return !equalJson(before, request.object!);
}

/** @returns why the mutation failed, or null */
function apply(
  deps: Pick<Dependencies, "authorizer" | "watchCache">,
  request: AdmissionRequest,
  { invocation, mutation }: {
    readonly invocation: Invocation<MutatingPolicy>;
    readonly mutation: Mutation;
  },
): string | null {
  const { policy, shown } = invocation;
  const { resource, subresource } = request;
  const isOwn = hasOwnKind(request);
  const found = resource.subresources.find((row) => row.name === subresource);
  const seen = invocationBindings(deps, request, invocation);
  const budget = newBudget();
  const bindings = { ...seen, variables: lazyVariables(policy.variables, seen, budget) };
  const object = isOwn ? request.object! : asShownBy(resource, shown, request.object!);
  try {
    const type = isOwn ? found! : shown;
    const outcome = mutate(mutation, { object, type, bindings, budget });
    if (outcome.kind === "error") return outcome.message;
    const next = outcome.object;
    takeDraft(request, isOwn ? next : asShownBy(shown, resource, next));
    return null;
  } catch (error) {
    if (error instanceof OutOfBudget) return error.message;
    throw error;
  }
}

function refusal(request: AdmissionRequest, { policy, binding, message }: Problem): ApiError {
  const by = binding === null
    ? JSON.stringify(policy.name)
    : `'${policy.name}' with binding '${binding.name}'`;
  const text = `policy ${by} denied request: ${message}`;
  const error = forbidden(groupResourceOf(request.resource), request.name, text);
  const { status } = error;
  status.message = text;
  status.reason = "Invalid";
  status.details = { ...status.details, causes: [{ message: text }] };
  return error;
}
