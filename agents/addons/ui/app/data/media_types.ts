/** Representations that pages request from an API server. */

/** The columns that kubectl prints. */
export const TABLE = "application/json;as=Table;v=v1;g=meta.k8s.io";
/** Rows without managedFields, which would triple the bytes of a list of pods. */
export const SHORT_TABLE = `${TABLE};drop=metadata.managedFields`;
export const METADATA = "application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io";

/**
 * API servers indent JSON for a browser, which makes a list 60 % longer and as much slower to
 * encode. The query of a proxied request belongs to its destination, and stays as it is.
 */
export function withoutIndent(path: string): string {
  if (!/^\/apis?\//.test(path) || /^[^?]*\/proxy(\/|\?|$)/.test(path)) return path;
  return `${path}${path.includes("?") ? "&" : "?"}pretty=false`;
}
