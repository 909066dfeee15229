/** PURE. The resources of several CustomResourceDefinitions. */
import { definedResources } from "./kinds/read_kinds.ts";

export function customResourcesOf(definitions: readonly Parameters<typeof definedResources>[0][]) {
  return definitions.flatMap(definedResources);
}
