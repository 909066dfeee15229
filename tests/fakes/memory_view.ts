/** A `View` over plain lists, to test plans with tables. */
import type { KubeObject } from "../../agents/api/meta.ts";
import type { Resource } from "../../agents/api/resource.ts";
import { resourceName } from "../../agents/client/informer_set.ts";
import { ObjectStore } from "../../agents/client/lister.ts";
import { viewOfListers } from "../../agents/runtime/control_loop.ts";
import type { Controller, View } from "../../agents/runtime/controller.ts";

/** Creates a View; resources of the controller without an entry are empty. */
export function memoryView(
  controller: Controller,
  entries: readonly (readonly [Resource, readonly KubeObject[]])[],
): View {
  const stores = new Map<string, ObjectStore>();
  for (const watch of controller.watches) {
    const name = resourceName(watch.resource);
    const store = stores.get(name) ?? new ObjectStore();
    stores.set(name, store);
    for (const [index, valuesOf] of Object.entries(watch.indexes ?? {})) {
      store.addIndex(index, valuesOf);
    }
  }
  for (const [resource, objects] of entries) {
    for (const object of objects) stores.get(resourceName(resource))!.put(Object.freeze(object));
  }
  return viewOfListers((resource) => stores.get(resourceName(resource))!);
}
