/** Names of a resource in errors and objects. */
import type { Resource } from "./resource.ts";
import { type GroupResource } from "./status.ts";

export function groupResourceOf(resource: Resource): GroupResource {
  return { group: resource.group, resource: resource.plural };
}

/** True for both groups of Events, but not for a custom resource with the same plural. */
export function isEvents({ group, plural }: Pick<Resource, "group" | "plural">): boolean {
  return plural === "events" && (group === "" || group === "events.k8s.io");
}

/** `apps/v1`, or `v1` for core. */
export function apiVersionOf(resource: { group: string; version: string }): string {
  return resource.group === "" ? resource.version : `${resource.group}/${resource.version}`;
}
