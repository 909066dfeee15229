/**
 * Calls the validating admission webhooks, in parallel. Requests pay nothing if no webhook is
 * configured.
 * Source: apiserver's webhook/validating/dispatcher.go (v1.36).
 */
import { validatingWebhookConfigurations } from "../../../api/resources.ts";
import type { WebhookDependencies } from "../../dependencies.ts";
import { type AdmissionPlugin, annotate } from "../admission.ts";
import type { AdmissionRequest } from "../../requests/admission_request.ts";
import { type Shown, ShownRequest } from "../matching/shown_request.ts";
import { callWebhook } from "./call_webhook.ts";
import { hookWants } from "./conditions.ts";
import { type Hook, hooksFor } from "./hooks.ts";

const FAILED_OPEN = "failed-open.validating.webhook.admission.k8s.io/";

export const validatingWebhooks: AdmissionPlugin = {
  name: "ValidatingAdmissionWebhook",
  validate(request, deps) {
    const hooks = hooksFor(deps, validatingWebhookConfigurations, request);
    if (hooks.length === 0) return undefined;
    return callAll(deps, hooks, request);
  },
};

async function callAll(
  deps: WebhookDependencies,
  hooks: readonly Hook[],
  request: AdmissionRequest,
): Promise<void> {
  const versions = new ShownRequest(deps, request);
  const wanted: { readonly hook: Hook; readonly shown: Shown }[] = [];
  for (const hook of hooks) {
    const shown = await hookWants(deps, hook, request, versions);
    if (shown !== null) wanted.push({ hook, shown });
  }
  const outcomes = await Promise.allSettled(wanted.map(async ({ hook, shown }, index) => {
    const outcome = await callWebhook(deps, hook, { request, shown, mayPatch: false });
    if (outcome.kind === "ignored") {
      annotate(request, `${FAILED_OPEN}round_0_index_${index}`, hook.name);
    }
  }));
  const refusal = outcomes.find((outcome) => outcome.status === "rejected");
  if (refusal !== undefined) throw refusal.reason;
}
