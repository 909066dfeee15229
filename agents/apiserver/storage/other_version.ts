/** Converts objects that are not stored, such as drafts, between two served versions of a kind. */
import { copyJson } from "../../api/json_values.ts";
import type { KubeObject } from "../../api/meta.ts";
import type { Resource } from "../../api/resource.ts";
import { apiVersionOf } from "../../api/resource_names.ts";

/** Converts an object without a webhook. */
export function toOtherVersion(from: Resource, to: Resource, object: KubeObject): KubeObject {
  if (to.custom !== undefined) return to.custom.conversion.fit(copyJson(object), apiVersionOf(to));
  const { resourceVersion } = object.metadata;
  const stored = from.storedAs?.toStored(object) ?? object;
  // A conversion can be cached by the object, but a draft changes.
  const shown = to.storedAs?.fromStored({ ...stored }) ?? stored;
  return resourceVersion === undefined
    ? shown
    : { ...shown, metadata: { ...shown.metadata, resourceVersion } };
}
