/**
 * Converts a request's objects to the version that a webhook or a policy matched, and mutated ones
 * back. Functions return a `Promise` only if a conversion webhook has to be called.
 * Source: apiserver's admission/conversion.go (v1.36).
 */
import { copyJson } from "../../../api/json_values.ts";
import type { KubeObject } from "../../../api/meta.ts";
import type { Resource } from "../../../api/resource.ts";
import { apiVersionOf } from "../../../api/resource_names.ts";
import { type ConversionDependencies, convertObjects } from "../../custom/webhook.ts";
import type { AdmissionRequest } from "../../requests/admission_request.ts";
import { toOtherVersion } from "../../storage/other_version.ts";
import { hasOwnKind } from "./request_place.ts";
import { checkedAs, takeDraft } from "./take_draft.ts";

export interface Shown {
  /** The resource that matched. */
  readonly resource: Resource;
  readonly object: KubeObject | null;
  readonly old: KubeObject | null;
}

/** The versions of a request during one run of a plugin; each is converted once for each draft. */
export class ShownRequest {
  readonly #deps: ConversionDependencies;
  readonly #request: AdmissionRequest;
  readonly #isMutating: boolean;
  #converted: Map<Resource, Promise<Shown>> | null = null;

  constructor(
    deps: ConversionDependencies,
    request: AdmissionRequest,
    { isMutating = false } = {},
  ) {
    this.#deps = deps;
    this.#request = request;
    this.#isMutating = isMutating;
  }

  /** Errors: rejects with ApiError 500 if the conversion webhook fails. */
  show(resource: Resource): Shown | Promise<Shown> {
    const { old, resource: own } = this.#request;
    const object = this.#draft();
    if (this.#isSame(resource)) return { resource, object, old };
    if (!own.custom?.callsWebhook) {
      const show = (one: KubeObject | null) => one && toOtherVersion(own, resource, one);
      return { resource, object: show(object), old: show(old) };
    }
    const converted = this.#converted ??= new Map();
    if (!converted.has(resource)) converted.set(resource, this.#convert(resource));
    return converted.get(resource)!;
  }

  /**
   * Converts a mutated object of some version to the request's draft.
   * Errors: throws or rejects with ApiError 500.
   */
  take(resource: Resource, changed: KubeObject): void | Promise<void> {
    const request = this.#request;
    const own = request.resource;
    this.#converted = null;
    if (this.#isSame(resource)) return takeDraft(request, changed);
    const expected = { apiVersion: apiVersionOf(resource), kind: resource.kind };
    const next = checkedAs(resource, expected, changed);
    resource.rules.setDefaults?.(next);
    if (!own.custom?.callsWebhook) return takeDraft(request, toOtherVersion(resource, own, next));
    return convertObjects(this.#deps, own, [next], request.caller).then(([back]) =>
      takeDraft(request, back)
    );
  }

  /**
   * Upstream sets the UID and the time of creation after mutation. Webhooks that set defaults
   * recognise a new object by their absence.
   */
  #draft(): KubeObject | null {
    const { object, operation, subresource } = this.#request;
    if (!this.#isMutating || operation !== "CREATE" || subresource !== "") return object;
    if (object?.metadata.creationTimestamp === undefined) return object;
    const { uid: _uid, creationTimestamp: _time, ...metadata } = object.metadata;
    return { ...object, metadata };
  }

  /** A subresource with its own kind, such as a Scale, is the same in all versions. */
  #isSame(resource: Resource): boolean {
    return resource === this.#request.resource || hasOwnKind(this.#request);
  }

  async #convert(resource: Resource): Promise<Shown> {
    const { caller, old } = this.#request;
    const object = this.#draft();
    // Conversions are cached by object, and the draft still changes.
    const [shown, shownOld] = await Promise.all(
      [object && copyJson(object), old].map((one) =>
        one && convertObjects(this.#deps, resource, [one], caller).then(([made]) => made)
      ),
    );
    return { resource, object: shown, old: shownOld };
  }
}
