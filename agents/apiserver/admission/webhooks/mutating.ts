/**
 * The plugin that lets webhooks change drafts, one after the other. Requests pay nothing if no
 * webhook is configured.
 * Source: apiserver's webhook/mutating/dispatcher.go (v1.36).
 */
import { equalJson } from "../../../api/json_values.ts";
import { parseExactJson } from "../../../api/large_integers.ts";
import type { KubeObject } from "../../../api/meta.ts";
import { applyJsonPatch } from "../../../api/patch/json_patch.ts";
import { mutatingWebhookConfigurations } from "../../../api/resources.ts";
import { badRequest, internalError } from "../../../api/status.ts";
import type { WebhookDependencies } from "../../dependencies.ts";
import { type AdmissionPlugin, annotate, beginTurn, endTurn, reinvoke } from "../admission.ts";
import type { AdmissionRequest } from "../../requests/admission_request.ts";
import { type Shown, ShownRequest } from "../matching/shown_request.ts";
import { callWebhook, failedHook } from "./call_webhook.ts";
import { hookWants } from "./conditions.ts";
import { type Hook, hooksFor } from "./hooks.ts";

const NAME = "MutatingAdmissionWebhook";
const MUTATION = "mutation.webhook.admission.k8s.io/";
const PATCH = "patch.webhook.admission.k8s.io/";
const FAILED_OPEN = "failed-open.mutation.webhook.admission.k8s.io/";

export const mutatingWebhooks: AdmissionPlugin = {
  name: NAME,
  admit(request, deps) {
    const hooks = hooksFor(deps, mutatingWebhookConfigurations, request);
    if (hooks.length === 0) return undefined;
    return callAll(deps, hooks, request);
  },
};

async function callAll(
  deps: WebhookDependencies,
  hooks: readonly Hook[],
  request: AdmissionRequest,
): Promise<void> {
  const round = beginTurn(request, NAME);
  const versions = new ShownRequest(deps, request, { isMutating: true });
  for (const [index, hook] of hooks.entries()) {
    const shown = await hookWants(deps, hook, request, versions);
    if (shown === null) continue;
    // The second round only calls webhooks that are due again, no new ones.
    if (round.isSecond && !round.due.has(hook.id)) continue;
    const at = `round_${round.isSecond ? 1 : 0}_index_${index}`;
    const isChanged = await callOne(deps, hook, { request, versions, shown, at });
    if (isChanged) reinvoke(round);
    if (hook.config.reinvocationPolicy === "IfNeeded") round.reinvocable.add(hook.id);
  }
  endTurn(request, NAME);
}

/**
 * @returns whether the draft has changed.
 * Errors: rejects with ApiError.
 */
async function callOne(
  deps: WebhookDependencies,
  hook: Hook,
  parts: {
    readonly request: AdmissionRequest;
    readonly versions: ShownRequest;
    readonly shown: Shown;
    readonly at: string;
  },
): Promise<boolean> {
  const { request, shown, at } = parts;
  const { configuration, name: webhook } = hook;
  const outcome = await callWebhook(deps, hook, { request, shown, mayPatch: true });
  if (outcome.kind === "ignored") {
    annotate(request, FAILED_OPEN + at, webhook);
    annotate(request, MUTATION + at, JSON.stringify({ configuration, webhook, mutated: false }));
    return false;
  }
  const patched = outcome.patch !== "" && await patch(deps, hook, { ...parts, outcome });
  if (patched) {
    const { patch: text, patchType } = outcome;
    const patchNote = { configuration, webhook, patch: parseExactJson(text), patchType };
    annotate(request, PATCH + at, JSON.stringify(patchNote));
  }
  annotate(request, MUTATION + at, JSON.stringify({ configuration, webhook, mutated: patched }));
  return patched;
}

/** Errors: rejects with ApiError 500 for a patch that can't be applied. */
async function patch(
  deps: WebhookDependencies,
  hook: Hook,
  parts: {
    readonly versions: ShownRequest;
    readonly shown: Shown;
    readonly outcome: { readonly patch: string; readonly patchType: string };
  },
): Promise<boolean> {
  const { versions, shown: { resource, object }, outcome: verdict } = parts;
  let operations: unknown;
  try {
    // Go encodes an empty list of operations as `null`.
    operations = parseExactJson(verdict.patch) ?? [];
  } catch {
    operations = null;
  }
  if (!Array.isArray(operations)) {
    failedHook(deps, hook, "received undecodable patch in webhook response: it is not a list");
    return false;
  }
  if (operations.length === 0) return false;
  if (object === null) {
    throw internalError(
      `admission webhook ${JSON.stringify(hook.name)} attempted to modify the object, which is ` +
        "not supported for this operation",
    );
  }
  if (verdict.patchType !== "JSONPatch") {
    failedHook(deps, hook, `unsupported patch type ${JSON.stringify(verdict.patchType)}`);
    return false;
  }
  const outcome = applyJsonPatch(object, operations);
  if (outcome.kind === "malformed" && outcome.isTooDeep) {
    throw badRequest(`admission webhook ${JSON.stringify(hook.name)}: ${outcome.message}`);
  }
  if (outcome.kind !== "patched") throw internalError(outcome.message);
  const next: KubeObject = outcome.value;
  // Without a conversion, the webhook's object is the draft itself.
  const isChanged = !equalJson(object, next);
  await versions.take(resource, next);
  return isChanged;
}
