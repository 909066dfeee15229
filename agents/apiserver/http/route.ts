/** Looks up the resource that a request refers to. */
import type { Resource, Verb } from "../../api/resource.ts";
import { isPlace, refuseSegments, type RequestInfo } from "../requests/request_info.ts";

export interface ResourceRoute
  extends Pick<RequestInfo, "subresource" | "namespace" | "name" | "rest"> {
  readonly resource: Resource;
}

/**
 * @returns null if no such resource is served
 * Errors: throws ApiError 400 for a name that can't be part of a path.
 */
export function routeOf(
  { group, version, resource: plural, subresource, namespace, name, rest, verb }: RequestInfo,
  find: (group: string, version: string, plural: string) => Resource | undefined,
): ResourceRoute | null {
  const resource = find(group, version, plural);
  if (resource === undefined || (rest !== "" && subresource !== "proxy")) return null;
  const isCollection = verb === "list" || verb === "watch";
  if (subresource !== "" && (name === "" || isCollection)) return null;
  if (!isPlace(resource, { namespace, name }, isCollection)) return null;
  refuseSegments({ namespace, name });
  return { resource, subresource, namespace: resource.namespaced ? namespace : "", name, rest };
}

const PROXY_PATH =
  /^\/api\/v1\/(?:namespaces\/[^/]+\/(?:pods|services)|nodes)\/[^/]+\/proxy(?:\/|$)/;

/** True if a path is proxied to another server. */
export function isProxyPath(path: string): boolean {
  return PROXY_PATH.test(path);
}

/** @returns null if the path does not support the method */
export function verbOf(
  { verb }: RequestInfo,
  { resource, subresource, namespace, name }: ResourceRoute,
): Verb | null {
  switch (verb) {
    case "get":
    case "list":
    case "watch":
      return verb;
  }
  if (resource.namespaced && namespace === "") return null;
  switch (verb) {
    case "create":
      return name === "" || subresource !== "" ? verb : null;
    case "update":
    case "patch":
      return name === "" ? null : verb;
    case "delete":
    case "deletecollection":
      return verb;
    default:
      return null;
  }
}
