/**
 * Sends one request to one admission webhook.
 * Source: apiserver's webhook dispatchers (v1.36).
 */
import { ApiError, badRequest, internalError, type StatusReason } from "../../../api/status.ts";
import { formatLabels } from "../../../runtime/metrics/metrics_text.ts";
import type { WebhookDependencies } from "../../dependencies.ts";
import { annotate, warn } from "../admission.ts";
import type { AdmissionRequest } from "../../requests/admission_request.ts";
import type { Shown } from "../matching/shown_request.ts";
import type { Hook } from "./hooks.ts";
import { encodeReview, readVerdict, type Refusal, type Verdict } from "./review.ts";

const DEFAULT_SECONDS = 10;
const KNOWN_VERSIONS = ["v1", "v1beta1"];

export type HookOutcome =
  | Extract<Verdict, { kind: "allowed" }>
  /** It failed, and its failure policy is Ignore. */
  | { readonly kind: "ignored" };

interface HookCall {
  readonly request: AdmissionRequest;
  /** The objects in the version that matched. */
  readonly shown: Shown;
  readonly mayPatch: boolean;
}

/**
 * Errors: rejects with ApiError: the webhook's denial, or 500 if it failed and its failure policy
 * is Fail.
 */
export async function callWebhook(
  deps: WebhookDependencies,
  hook: Hook,
  parts: HookCall,
): Promise<HookOutcome> {
  const startMillis = performance.now();
  let rejected = "true";
  try {
    const outcome = await send(deps, hook, parts);
    rejected = "false";
    return outcome;
  } finally {
    const type = parts.mayPatch ? "admit" : "validating";
    const labels = formatLabels({
      name: hook.name,
      type,
      operation: parts.request.operation,
      rejected,
    });
    deps.webhooks.admissionSeconds.observe(labels, (performance.now() - startMillis) / 1000);
  }
}

async function send(deps: WebhookDependencies, hook: Hook, parts: HookCall): Promise<HookOutcome> {
  const { request, shown, mayPatch } = parts;
  const { config, name } = hook;
  const { sideEffects } = config;
  if (request.dryRun && sideEffects !== "None" && sideEffects !== "NoneOnDryRun") {
    throw badRequest(`admission webhook ${JSON.stringify(name)} does not support dry run`);
  }
  const version = (config.admissionReviewVersions ?? []).find((one) =>
    KNOWN_VERSIONS.includes(one)
  );
  if (version === undefined) {
    const message = "could not create admission objects: webhook does not accept known " +
      "AdmissionReview versions (v1, v1beta1)";
    return failedHook(deps, hook, message);
  }
  const uid = deps.random.uuid();
  const outcome = await deps.webhooks.post(deps, config.clientConfig, {
    body: encodeReview(request, { shown, version, uid }),
    seconds: config.timeoutSeconds ?? DEFAULT_SECONDS,
    hasSideEffects: config.sideEffects !== "None",
    caller: request.caller,
    plugin: mayPatch ? "MutatingAdmissionWebhook" : "ValidatingAdmissionWebhook",
  });
  if (outcome.kind === "failed") {
    return failedHook(deps, hook, `failed to call webhook: ${outcome.message}`);
  }
  const verdict = readVerdict(outcome.text, { version, uid, mayPatch });
  if (verdict.kind === "malformed") {
    return failedHook(deps, hook, `received invalid webhook response: ${verdict.message}`);
  }
  for (const [key, value] of Object.entries(verdict.notes.auditAnnotations)) {
    annotate(request, `${name}/${key}`, value);
  }
  for (const text of verdict.notes.warnings) warn(request, text);
  if (verdict.kind === "denied") throw denied(name, verdict.refusal);
  return verdict;
}

/** Errors: throws ApiError 500 unless the failure policy is Ignore. */
export function failedHook(deps: WebhookDependencies, hook: Hook, reason: string): HookOutcome {
  const { name, config } = hook;
  if (config.failurePolicy !== "Ignore") {
    throw internalError(`failed calling webhook ${JSON.stringify(name)}: ${reason}`);
  }
  deps.limitedLog(
    "warn",
    "admission webhook failed; its failurePolicy Ignore lets the request pass",
    {
      webhook: name,
      reason,
    },
  );
  return { kind: "ignored" };
}

/** The webhook's Status as an error with upstream's message. */
function denied(name: string, { message, reason, code, details }: Refusal): ApiError {
  const by = `admission webhook ${JSON.stringify(name)} denied the request`;
  const explanation = message || reason;
  return new ApiError({
    kind: "Status",
    apiVersion: "v1",
    metadata: {},
    status: "Failure",
    message: explanation ? `${by}: ${explanation}` : `${by} without explanation`,
    ...(reason === "" ? {} : { reason: reason as StatusReason }),
    ...(details === null ? {} : { details }),
    code: code >= 400 && code < 600 ? code : 400,
  });
}
