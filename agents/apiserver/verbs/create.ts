/**
 * CREATE: names, defaults, admission, rules, and one conditional put.
 * Source: apiserver's registry/rest/create.go (v1.36).
 */
import type { CallTarget } from "../../api/call.ts";
import type { KubeObject } from "../../api/meta.ts";
import type { FieldError, Resource, Rules } from "../../api/resource.ts";
import {
  alreadyExists,
  badRequest,
  conflict,
  generateNameConflict,
  invalid,
  methodNotAllowed,
} from "../../api/status.ts";
import { admit, release, releasing, warn } from "../admission/admission.ts";
import { validateDraft } from "../admission/validate_draft.ts";
import { type AdmissionRequest, admissionRequest } from "../requests/admission_request.ts";
import { generateName } from "../interfaces.ts";
import { remember } from "../../api/parts.ts";
import { copyAroundParts, shareSpec } from "../../api/request_parts.ts";
import { nextStage } from "../stages.ts";
import { commitPut, dryRunResponse } from "../storage/commit.ts";
import type { Parents } from "../storage/parents.ts";
import type { VerbResponse } from "../storage/responses.ts";
import { ruleContextOf, type WriteDependencies } from "../dependencies.ts";
import { apiVersionOf, groupResourceOf } from "../../api/resource_names.ts";
import { keyOf } from "../cache/lookup.ts";
import { type ChangeOptions, trackDraft } from "./apply/managed.ts";
import { findStored } from "./get.ts";
import { fillDraft, formatTime, validateMeta } from "./meta_rules.ts";
import { checkNamespace } from "../admission/namespace_lifecycle.ts";
import { clearNamespace } from "./leftovers.ts";

/** Attempts to generate another name if one is taken. */
const GENERATE_ATTEMPTS = 8;
/** Attempts to allocate another number if another server has allocated one at the same time. */
const NUMBER_ATTEMPTS = 8;

/** Errors: rejects with ApiError. @param draft owned by this call from here on */
export async function createObject(
  deps: WriteDependencies,
  target: CallTarget,
  draft: KubeObject,
  options: ChangeOptions,
): Promise<VerbResponse> {
  const { resource } = target;
  adoptIdentity(target, draft);
  const base = draft.metadata.name ? "" : draft.metadata.generateName ?? "";
  if (base === "") {
    // Another server can allocate the chosen number at the same time.
    const { takesNumbers = false } = resource.rules;
    for (let attempt = 1;; attempt++) {
      const copy = takesNumbers ? copyAroundParts(resource, draft) : draft;
      const response = await createNamed(deps, target, copy, options);
      if (response !== null) return response;
      const { namespace } = target;
      const taken = await findStored(deps, { resource, namespace, name: draft.metadata.name! });
      if (taken !== undefined || !takesNumbers || attempt === NUMBER_ATTEMPTS) {
        const isLeaving = taken?.object.metadata.deletionTimestamp !== undefined;
        throw alreadyExists(groupResourceOf(resource), draft.metadata.name!, isLeaving);
      }
    }
  }
  for (let attempt = 1;; attempt++) {
    const copy = copyAroundParts(resource, draft);
    const response = await createNamed(deps, target, copy, options);
    if (response !== null) return response;
    if (attempt === GENERATE_ATTEMPTS) {
      throw generateNameConflict(groupResourceOf(resource), copy.metadata.name!);
    }
  }
}

/** @returns null if the name, or a unique number, is taken */
async function createNamed(
  deps: WriteDependencies,
  target: CallTarget,
  draft: KubeObject,
  options: ChangeOptions,
): Promise<VerbResponse | null> {
  const { caller, resource, namespace } = target;
  const { resourceVersion } = draft.metadata;
  // Upstream ignores 0 and values that are not numbers.
  const hasVersion = Number(resourceVersion) > 0;
  prepareDraft(deps, resource, draft);
  await nextStage(deps, target);
  trackDraft(deps, { target, options, draft, old: null });
  // An Event has so little code in each stage that a pause costs more than it gains.
  const pauses = !resource.rules.isUntracked;
  if (pauses) await nextStage(deps, target);
  const request = admissionRequest(target, {
    operation: "CREATE",
    object: draft,
    old: null,
    options,
    dryRun: options.dryRun === true,
  });
  request.name = draft.metadata.name || draft.metadata.generateName || "";
  request.mayRename = target.name === "";
  await releasing(request, async () => {
    const admitting = admit(deps, request);
    if (admitting !== undefined) await admitting;
    if (pauses || admitting !== undefined) await nextStage(deps, target);
    const errors = evaluateDraft(deps, request, draft);
    await nextStage(deps, target);
    const validating = validateDraft(deps, request, errors);
    if (validating !== undefined) await validating;
    if (resource.custom !== undefined) refuseDeletedKind(deps, request);
    // Upstream checks this in its storage, which a dry run does not reach.
    if (hasVersion && !options.dryRun) {
      throw badRequest("resourceVersion should not be set on objects to be created");
    }
  });
  const place = { resource, namespace, name: draft.metadata.name! };
  const key = keyOf(place);
  if (options.dryRun) {
    if (await findStored(deps, place) !== undefined) return null;
    if (hasVersion) draft.metadata.resourceVersion = resourceVersion;
    return await dryRunResponse(deps, { resource, draft, created: true, caller });
  }
  if (request.needsEmptyNamespace && !await clearNamespace(deps, request)) return null;
  const { isApply } = options;
  const parents = parentsOf(deps, request);
  try {
    const parts = { resource, key, draft, expectedRevision: 0, isApply, caller, parents };
    const stored = await commitPut(deps, parts);
    return stored === null ? null : { kind: "stored", stored, created: true };
  } catch (error) {
    // If the store has the write after all, its reservations keep the numbers unique.
    release(request);
    throw error;
  }
}

function parentsOf(deps: WriteDependencies, request: AdmissionRequest): Parents | undefined {
  const { namespace, namespaceUid, resource: { custom, group, plural } } = request;
  const names = namespaceUid === undefined ? [] : [namespace];
  if (custom !== undefined) names.push(`${plural}.${group}`);
  const check = () => {
    if (namespaceUid !== undefined) checkNamespace(request, deps.watchCache);
    if (custom !== undefined) refuseDeletedKind(deps, request);
  };
  return names.length === 0 ? undefined : { names, check };
}

/** The definition can have been deleted while the create waited for its turn or for a webhook. */
function refuseDeletedKind(
  { served }: WriteDependencies,
  { name, resource }: AdmissionRequest,
): void {
  const now = served.find(resource.group, resource.version, resource.plural);
  if (!now?.verbs.includes("create")) throw methodNotAllowed(groupResourceOf(resource), "create");
  if (now.custom?.definitionUid === resource.custom!.definitionUid) return;
  const detail = "its CustomResourceDefinition was deleted and created again during the request";
  throw conflict(groupResourceOf(resource), name, detail);
}

/** Sets kind, apiVersion and namespace to those of the request, or rejects other values. */
export function adoptIdentity(target: CallTarget, draft: KubeObject): void {
  const { resource } = target;
  const apiVersion = apiVersionOf(resource);
  if (resource.custom !== undefined) refuseOtherType(resource, draft, apiVersion);
  if (draft.apiVersion !== undefined && draft.apiVersion !== apiVersion) {
    throw badRequest(
      `the API version in the data (${draft.apiVersion}) does not match ` +
        `the expected API version (${apiVersion})`,
    );
  }
  if (draft.kind !== undefined && draft.kind !== resource.kind) {
    throw badRequest(
      `${draft.kind} in version "${resource.version}" cannot be handled as a ${resource.kind}: ` +
        `converting (${draft.kind}) to (${resource.kind}): unknown conversion`,
    );
  }
  draft.kind = resource.kind;
  draft.apiVersion = apiVersion;
  draft.metadata ??= {};
  const { metadata } = draft;
  if (!resource.namespaced) {
    if ("namespace" in metadata) delete metadata.namespace;
    return;
  }
  if (target.namespace === "") {
    throw badRequest("an empty namespace may not be set during creation");
  }
  if (metadata.namespace && metadata.namespace !== target.namespace) {
    throw badRequest(
      "the namespace of the provided object does not match the namespace sent on the request",
    );
  }
  metadata.namespace = target.namespace;
}

/** For custom resources, the type is not derived from the path: a draft must contain it. */
function refuseOtherType(resource: Resource, draft: KubeObject, apiVersion: string): void {
  const { kind, apiVersion: given = "", metadata } = draft;
  if (!kind) {
    throw badRequest(
      `the object provided is unrecognized (must be of type ${resource.kind}): ` +
        "Object 'Kind' is missing",
    );
  }
  if (given !== apiVersion) {
    throw badRequest(
      `the API version in the data (${given}) does not match the expected API version ` +
        `(${apiVersion})`,
    );
  }
  if (kind === resource.kind) return;
  const detail = `must be ${resource.kind}`;
  throw invalid({ group: resource.group, kind }, metadata?.name ?? "", [
    { type: "invalid", path: "kind", value: kind, detail },
  ]);
}

function prepareDraft(deps: WriteDependencies, resource: Resource, draft: KubeObject): void {
  const { metadata } = draft;
  delete metadata.deletionTimestamp;
  delete metadata.deletionGracePeriodSeconds;
  delete (metadata as Record<string, unknown>).selfLink;
  metadata.uid = deps.random.uuid();
  metadata.creationTimestamp = formatTime(deps.clock.nowMillis());
  // An ignored resourceVersion must be removed: the rules treat an object with one as an update.
  delete metadata.resourceVersion;
  resource.rules.setDefaults?.(draft);
  fillDraft(resource, draft);
}

/** Completes an admitted draft. @returns its errors */
function evaluateDraft(
  deps: WriteDependencies,
  request: AdmissionRequest,
  draft: KubeObject,
): readonly FieldError[] {
  const { resource, user } = request;
  const { rules } = resource;
  // A webhook can have replaced the draft's metadata.
  const { metadata } = draft;
  if (!metadata.name && metadata.generateName) {
    metadata.name = generateName(deps.random, metadata.generateName);
  }
  const context = ruleContextOf(deps, user);
  rules.prepareForCreate?.(draft, { ...context, warn: (text) => warn(request, text) });
  fillDraft(resource, draft);
  if (rules.generationFields?.length !== 0) metadata.generation = 1;
  // No later step changes the draft.
  if (rules.isEvaluatedBySpec) shareSpec(resource, draft);
  const isValid = rules.isEvaluatedBySpec && remember(isValidSpec, draft.spec, rules);
  const errors = isValid ? [] : contentErrors(rules, draft);
  request.name = metadata.name ?? "";
  if (errors.length > 0 && rules.validatesMetaLast) return errors;
  return [...validateMeta(resource, draft, null), ...errors];
}

function contentErrors(rules: Rules, draft: KubeObject): readonly FieldError[] {
  return (rules.validateCreate ?? rules.validate)?.(draft) ?? [];
}

function isValidSpec(spec: KubeObject["spec"], rules: Rules): boolean {
  return contentErrors(rules, { metadata: {}, spec }).length === 0;
}
