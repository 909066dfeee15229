/** Objects and lists as metadata only. Source: meta/v1 PartialObjectMetadata. */
import type { KubeObject, ListMeta } from "./meta.ts";

export const META_VERSION = "meta.k8s.io/v1";

/** An object's metadata alone. */
export function partialOf(object: KubeObject): KubeObject {
  return { kind: "PartialObjectMetadata", apiVersion: META_VERSION, metadata: object.metadata };
}

/** A PartialObjectMetadataList without its items. */
export function partialListOf(metadata: ListMeta): Record<string, unknown> {
  return { kind: "PartialObjectMetadataList", apiVersion: META_VERSION, metadata };
}
