/**
 * The HTTP request that a client over the network sends for a call of this process.
 * Source: client-go's rest.Request (v1.36).
 */
import type { ApiCall, CallTarget, ListOptions, WatchOptions } from "../../api/call.ts";

export type WatchCall = CallTarget & { readonly verb: "watch"; readonly options: WatchOptions };

export const METHODS = {
  get: "GET",
  list: "GET",
  watch: "GET",
  create: "POST",
  update: "PUT",
  patch: "PATCH",
  delete: "DELETE",
  deletecollection: "DELETE",
} as const;

export function requestLineOf(call: ApiCall | WatchCall) {
  const pairs = Object.entries(parametersOf(call)).filter(([, value]) => value !== undefined);
  const query = pairs.map(([name, value]) => `${name}=${encodeURIComponent(value)}`).join("&");
  return { method: METHODS[call.verb], path: pathOf(call), query };
}

/** The selectors of a call on a collection. */
export function selectorsOf(
  call: ApiCall | WatchCall,
): Pick<ListOptions, "fieldSelector" | "labelSelector"> | undefined {
  if (call.verb === "list" || call.verb === "watch") return call.options;
  return call.verb === "deletecollection" ? call.list : undefined;
}

function pathOf({ resource, namespace, name, subresource }: CallTarget): string {
  const { group, version, plural } = resource;
  const start = group === "" ? ["/api", version] : ["/apis", group, version];
  const place = namespace === "" ? [] : ["namespaces", encodeURIComponent(namespace)];
  const object = [plural, encodeURIComponent(name), subresource].filter((part) => part !== "");
  return [...start, ...place, ...object].join("/");
}

function parametersOf(call: ApiCall | WatchCall): object {
  switch (call.verb) {
    case "get":
      return { resourceVersion: call.resourceVersion || undefined };
    case "list":
      return call.options;
    case "watch":
      return { watch: true, ...call.options };
    case "delete":
      return {};
    case "deletecollection":
      return call.list;
    default: {
      const { dryRun, fieldManager, fieldValidation } = call.options;
      const force = call.verb === "patch" ? call.force : undefined;
      return { fieldManager, fieldValidation, dryRun: dryRun ? "All" : undefined, force };
    }
  }
}
