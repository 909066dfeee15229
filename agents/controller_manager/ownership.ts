/**
 * PURE. Owner references: adoption and release of objects by label selector. An owner that is being
 * deleted adopts nothing.
 * Source: controller_ref_manager.go.
 */
import type { KubeObject, LabelSelector, OwnerReference } from "../api/meta.ts";
import type { Resource } from "../api/resource.ts";
import { matchesLabels, matchesLabelSelector, type ParsedLabelSelector } from "../api/selector.ts";
import { objectKey } from "../client/lister.ts";
import type { View, Watch, Write } from "../runtime/controller.ts";

/** Index: uid of the controlling owner, or `orphan:<namespace>` for objects without one. */
export const BY_CONTROLLER = "controller";

/** The one owner that manages an object. */
export function controllerOf(object: KubeObject): OwnerReference | undefined {
  const owners = object.metadata.ownerReferences ?? [];
  // V8 does not inline `find` for frozen arrays.
  for (let at = 0; at < owners.length; at++) if (owners[at].controller === true) return owners[at];
  return undefined;
}

export function controllerIndex(object: KubeObject): readonly string[] {
  return [controllerOf(object)?.uid ?? `orphan:${object.metadata.namespace ?? ""}`];
}

export function apiVersionOf(resource: Resource): string {
  return resource.group === "" ? resource.version : `${resource.group}/${resource.version}`;
}

/** The ownerReference that a controller sets on the objects that it creates. */
export function controllerReference(resource: Resource, owner: KubeObject): OwnerReference {
  return {
    apiVersion: apiVersionOf(resource),
    kind: resource.kind,
    name: owner.metadata.name!,
    uid: owner.metadata.uid!,
    controller: true,
    blockOwnerDeletion: true,
  };
}

/** The objects that an owner controls. */
export function ownedBy<T extends KubeObject>(
  owner: KubeObject,
  resource: Resource,
  view: View,
): readonly T[] {
  return view.byIndex(resource, { index: BY_CONTROLLER, value: owner.metadata.uid ?? "" });
}

/**
 * A watch of the objects that an owner controls. An object without a controller concerns all owners
 * that might adopt it.
 */
export function owns(
  owner: Resource,
  resource: Resource,
  selectorOf = ({ spec }: KubeObject): LabelSelector | undefined => spec?.selector,
): Watch {
  return {
    resource,
    keysIn: owner,
    keysOf: (object, view) => {
      const { namespace, labels, deletionTimestamp } = object.metadata;
      const controller = controllerOf(object);
      if (controller !== undefined) {
        return controller.kind === owner.kind ? [`${namespace}/${controller.name}`] : [];
      }
      if (deletionTimestamp !== undefined || labels === undefined) return [];
      return view.list(owner, namespace)
        .filter((one) => matchesLabelSelector(selectorOf(one), labels)).map(objectKey);
    },
    indexes: { [BY_CONTROLLER]: controllerIndex },
  };
}

export interface ClaimOptions<T extends KubeObject> {
  readonly owner: KubeObject;
  readonly ownerResource: Resource;
  readonly selector: ParsedLabelSelector;
  /** Another condition for membership, such as the name. Default: the selector is sufficient. */
  readonly isMember?: (object: T) => boolean;
  readonly resource: Resource;
  readonly view: View;
  /** Objects to ignore. Default: none. */
  readonly ignores?: (object: T) => boolean;
  /** Additional changes of adopted objects. */
  readonly finalizer?: string;
}

/**
 * Finds an owner's objects, adopting orphans that match and releasing those that no longer do.
 * @returns the objects that are owned already or will be, and the writes to perform.
 */
export function claim<T extends KubeObject>(
  options: ClaimOptions<T>,
): { readonly owned: T[]; readonly writes: Write[] } {
  const { owner, ownerResource, selector, isMember, resource, view, ignores, finalizer } = options;
  const owned: T[] = [];
  const writes: Write[] = [];
  const ownerDeleted = owner.metadata.deletionTimestamp !== undefined;
  const value = `orphan:${owner.metadata.namespace ?? ""}`;
  const orphans = view.byIndex<T>(resource, { index: BY_CONTROLLER, value });
  for (const object of [...ownedBy<T>(owner, resource, view), ...orphans]) {
    if (ignores?.(object)) continue;
    const matches = matchesLabels(selector, object.metadata.labels) &&
      (isMember === undefined || isMember(object));
    const controller = controllerOf(object);
    if (controller !== undefined) {
      if (controller.uid !== owner.metadata.uid) continue;
      if (matches) owned.push(object);
      else if (!ownerDeleted) writes.push(release(resource, object, owner));
      continue;
    }
    if (!matches || ownerDeleted || object.metadata.deletionTimestamp !== undefined) continue;
    const { namespace, name } = owner.metadata;
    owned.push(object);
    const adopted = patchMetadata(resource, object, {
      ownerReferences: [
        ...object.metadata.ownerReferences ?? [],
        controllerReference(ownerResource, owner),
      ],
      ...(finalizer !== undefined && {
        finalizers: [...new Set([...object.metadata.finalizers ?? [], finalizer])],
      }),
    });
    writes.push({
      ...adopted,
      guards: [{
        kind: "alive",
        resource: ownerResource,
        place: { namespace, name: name! },
        uid: owner.metadata.uid!,
      }],
    });
  }
  return { owned, writes };
}

function release(resource: Resource, object: KubeObject, owner: KubeObject): Write {
  const left = (object.metadata.ownerReferences ?? []).filter((reference) =>
    reference.uid !== owner.metadata.uid
  );
  return patchMetadata(resource, object, { ownerReferences: left.length === 0 ? null : left });
}

/** Of this very object, as it was seen. */
function patchMetadata(resource: Resource, object: KubeObject, change: Record<string, unknown>) {
  const { name = "", namespace, resourceVersion, uid } = object.metadata;
  return {
    kind: "patch",
    resource,
    place: { namespace, name },
    body: { metadata: { uid, resourceVersion, ...change } },
  } as const;
}
