/** Finds the requests that could show a fork without the objects that it reads after it opens. */
import { tooOldResourceVersion } from "../../api/status.ts";
import type { ApiRequest } from "../../apiserver/requests/message.ts";

const API_PATH = /^\/(api|apis|openapi|version)(\/|$)/;

export interface PartialHistory {
  readonly plurals: readonly string[];
  /** The first revision with all objects. */
  readonly untilRevision: number;
}

/** True if the response can't depend on objects of the resources. */
export function isReadWithout(plurals: readonly string[], { method, path }: ApiRequest): boolean {
  return method === "GET" && API_PATH.test(path) &&
    !decodePath(path).split("/").some((part) => plurals.includes(part));
}

export function decodePath(path: string): string {
  return path.replace(/%([0-7][\da-f])/gi, (_, code) => String.fromCharCode(parseInt(code, 16)));
}

/** Errors: throws ApiError 410 for a list or watch at a revision at which objects were missing. */
export function rejectPartialHistory(
  { plurals, untilRevision }: PartialHistory,
  request: ApiRequest,
): void {
  if (plurals.length === 0 || request.method !== "GET" || isReadWithout(plurals, request)) return;
  const query = new URLSearchParams(request.query);
  const revision = Number(query.get("resourceVersion"));
  const readsHistory = query.has("resourceVersionMatch")
    ? query.get("resourceVersionMatch") === "Exact"
    : query.has("limit") || query.has("watch");
  if (readsHistory && revision > 0 && revision < untilRevision) {
    throw tooOldResourceVersion(revision, untilRevision);
  }
}
