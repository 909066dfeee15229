/** PURE. The resources of a CustomResourceDefinition, of a local APIService, and of discovery. */
import { isConditionTrue } from "../../api/conditions.ts";
import type { CustomResourceDefinition } from "../../api/kinds/extensions/custom_resource_definition.ts";
import type { Resource } from "../../api/resource.ts";
import { optionalResources } from "../../api/resources.ts";
import { ALL_VERBS, placeholderOf } from "../../api/row.ts";
import type { ServedKind } from "./served_kinds.ts";

export type GroupVersion = Pick<Resource, "group" | "version">;

/**
 * A definition that is being deleted still has its resource: its objects can wait for controllers.
 * @returns at most one resource, in the storage version if that is served
 */
export function definedResources({ spec, status }: CustomResourceDefinition): ServedKind[] {
  const served = spec?.versions.filter((version) => version.served) ?? [];
  const version = served.find((one) => one.storage) ?? served[0];
  if (version === undefined || !isConditionTrue(status?.conditions, "Established")) return [];
  const { kind, plural } = status?.acceptedNames ?? spec!.names;
  const scope = spec!.scope === "Cluster" ? "Cluster" : "Namespaced";
  const row = (version: string) =>
    placeholderOf({ group: spec!.group, version, kind, plural, scope });
  // Each version has its own subresources.
  const scaled = [version, ...served].find(({ subresources }) => subresources?.scale);
  return [{ ...row(version.name), ...(scaled && { scaledAs: row(scaled.name) }) }];
}

/** The resources of a version that --runtime-config of the API server has enabled. */
export function enabledResources({ group, version }: GroupVersion): Resource[] {
  // A further version of a resource has the same objects.
  return optionalResources.filter((one) =>
    one.group === group && one.version === version && one.storedAs === undefined
  );
}

/**
 * @param document the APIResourceList of an aggregated API
 * @returns undefined if it is not one
 */
export function discoveredResources(
  { group, version }: GroupVersion,
  document: { readonly resources?: unknown } | null,
): ServedKind[] | undefined {
  const rows = document?.resources === null ? [] : document?.resources;
  if (!Array.isArray(rows) || rows.some((row) => typeof row?.name !== "string")) return undefined;
  const names = new Set(rows.map(({ name }) => name));
  return rows.filter(({ name }) => !name.includes("/")).map(({ name: plural, ...row }) => {
    const scope = row.namespaced ? "Namespaced" : "Cluster";
    const resource = {
      ...placeholderOf({ group, version, kind: String(row.kind), plural, scope }),
      verbs: ALL_VERBS.filter((verb) => Array.isArray(row.verbs) && row.verbs.includes(verb)),
    };
    return names.has(`${plural}/scale`) ? { ...resource, scaledAs: resource } : resource;
  });
}
