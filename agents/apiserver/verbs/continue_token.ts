/**
 * The `continue` token of a list: the revision of its first page, and the key at which the next
 * begins. It is not a secret; a forged one reads nothing that its client can't list.
 * Source: apiserver's storage/continue.go.
 */
export interface ContinuePoint {
  /** Revision of the snapshot; -1 = the current one (an inconsistent continuation). */
  readonly revision: number;
  /** Key, relative to the resource's prefix, of the first object of the page. */
  readonly start: string;
  /** True if the list has asked for exactly this revision, which the history on disk then serves. */
  readonly isExact?: boolean;
}

const VERSION = "meta.k8s.io/v1";

export function encodeContinue(point: ContinuePoint): string {
  const { isExact, revision: rv, start } = point;
  const json = JSON.stringify({ v: VERSION, rv, start, exact: isExact || undefined });
  return new TextEncoder().encode(json).toBase64({ alphabet: "base64url", omitPadding: true });
}

/** @returns the position, or the problem with the token */
export function decodeContinue(token: string): ContinuePoint | string {
  let parsed: { v?: unknown; rv?: unknown; start?: unknown; exact?: unknown };
  try {
    const bytes = Uint8Array.fromBase64(token.replaceAll("-", "+").replaceAll("_", "/"));
    parsed = JSON.parse(new TextDecoder().decode(bytes));
  } catch {
    return "continue key is not valid: illegal base64 data or JSON";
  }
  const { v, rv, start, exact } = parsed ?? {};
  if (v !== VERSION) return `continue key is not valid: server does not recognize this version`;
  if (typeof rv !== "number" || !Number.isSafeInteger(rv) || rv === 0) {
    return "continue key is not valid: incorrect encoded start resourceVersion (version meta.k8s.io/v1)";
  }
  if (typeof start !== "string" || start === "") {
    return "continue key is not valid: encoded start key empty (version meta.k8s.io/v1)";
  }
  if (start.split("/").includes("..")) return `continue key is not valid: ${start}`;
  return { revision: rv, start, ...exact === true && { isExact: true } };
}
