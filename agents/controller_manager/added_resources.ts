/**
 * Resources that are served in addition to the default ones, for the controllers that process every
 * resource: those of CustomResourceDefinitions, and those that --runtime-config of the API server
 * enables.
 * Source: the discovery that upstream's garbage collector and namespace controller poll (v1.36).
 */
import { isConditionTrue } from "../api/conditions.ts";
import type { CustomResourceDefinition } from "../api/kinds/extensions/custom_resource_definition.ts";
import type { APIService } from "../api/kinds/extensions/api_service.ts";
import type { Resource } from "../api/resource.ts";
import { apiServices, customResourceDefinitions, optionalResources } from "../api/resources.ts";
import { placeholderOf } from "../api/row.ts";
import { type InformerSet, resourceName } from "../client/informer_set.ts";

/** One for each established CRD, in its storage version if that is served. */
export function customResourcesOf(definitions: readonly CustomResourceDefinition[]): Resource[] {
  const found: Resource[] = [];
  for (const { metadata, spec, status } of definitions) {
    const isEstablished = isConditionTrue(status?.conditions, "Established");
    const served = spec?.versions.filter((version) => version.served) ?? [];
    const version = served.find((one) => one.storage) ?? served[0];
    // The API server itself deletes the objects of a definition that is being deleted.
    const isLeaving = metadata.deletionTimestamp !== undefined;
    if (!isEstablished || isLeaving || version === undefined) continue;
    const { group, names, scope } = spec!;
    const { kind, plural } = names;
    const place = scope === "Cluster" ? "Cluster" : "Namespaced";
    found.push(placeholderOf({ group, version: version.name, kind, plural, scope: place }));
  }
  return found;
}

/** An API server registers each version that it serves. */
function switchedOn(services: readonly APIService[]): readonly Resource[] {
  const own = services.filter(({ spec }) => !spec?.service).map(({ metadata }) => metadata.name);
  // A further version of a resource has the same objects.
  return optionalResources.filter(({ group, version, storedAs }) =>
    storedAs === undefined && own.includes(`${version}.${group}`)
  );
}

/** Calls back with all of them, now and whenever they differ. @returns a function that ends it */
export function followAddedResources(
  informers: InformerSet,
  onChange: (added: readonly Resource[]) => void,
): () => void {
  const definitions = informers.of<CustomResourceDefinition>(customResourceDefinitions);
  const services = informers.of<APIService>(apiServices);
  let known: string | undefined;
  const look = () => {
    const added = [
      ...customResourcesOf(definitions.lister.list()),
      ...switchedOn(services.lister.list()),
    ];
    const text = added.map((one) => `${resourceName(one)}/${one.version}`).sort().join(" ");
    if (text === known) return;
    known = text;
    onChange(added);
  };
  const stops = [definitions.addHandler(look), services.addHandler(look)];
  look();
  return () => stops.forEach((stop) => stop());
}
