/**
 * PURE. Deletes objects whose owners no longer exist, and finalizes owners by their propagation
 * policy. Before a deletion, the API server is queried for the missing owners; an owner of an
 * unknown kind counts as existing.
 * Source: pkg/controller/garbagecollector (v1.36): background, foreground, orphan.
 */
import { resourceName } from "../../client/informer_set.ts";
import { objectKey, parseObjectKey } from "../../client/lister.ts";
import { equalJson } from "../../api/json_values.ts";
import type { KubeObject, OwnerReference } from "../../api/meta.ts";
import type { Resource } from "../../api/resource.ts";
import type {
  Action,
  Controller,
  Guard,
  PlanInput,
  View,
  Write,
} from "../../runtime/controller.ts";

export const FOREGROUND = "foregroundDeletion";
export const ORPHAN = "orphan";
const BY_OWNER = "owner";
/** Uids are never reused, so a deleted owner needs no second check. */
const GONE_LIMIT = 10_000;

/**
 * The row of run.ts.
 * @param all every stored resource; those that can be listed, watched and deleted are collected.
 */
export function garbageCollector(all: readonly Resource[]): Controller {
  const collector = new GarbageCollector(all);
  return {
    name: "garbage-collector-controller",
    workers: 20,
    watches: collector.resources.map((resource) => ({
      resource,
      keysOf: (object, view) => collector.keysOf(resource, object, view),
      ignoreUpdate: hasSameOwnership,
      indexes: {
        [BY_OWNER]: (object: KubeObject) =>
          (object.metadata.ownerReferences ?? []).map((owner) => owner.uid),
      },
    })),
    plan: (key, input) => collector.plan(key, input),
  };
}

interface Item {
  readonly resource: Resource;
  readonly object: KubeObject;
}

/** State of one owner. */
type OwnerState = "solid" | "dangling" | "waiting" | "unknown";

export class GarbageCollector {
  readonly resources: readonly Resource[];
  readonly #byName = new Map<string, Resource>();
  readonly #byKind = new Map<string, Resource>();
  readonly #gone = new Set<string>();
  /**
   * At the oldest one; a new iterator would pass the places of all deleted ones. Created at its
   * first use, because a waiting iterator retains every table that the set has outgrown.
   */
  #oldestGone: Iterator<string> | undefined;

  constructor(all: readonly Resource[]) {
    this.resources = all.filter((resource) =>
      resource.plural !== "events" &&
      (["list", "watch", "delete"] as const).every((verb) => resource.verbs.includes(verb))
    );
    for (const resource of this.resources) {
      this.#byName.set(resourceName(resource), resource);
      this.#byKind.set(`${resource.group}/${resource.kind}`, resource);
    }
  }

  /** Objects that have to be checked because this one was created, changed or deleted. */
  keysOf(resource: Resource, object: KubeObject, view: View): string[] {
    const { namespace, name = "", uid = "" } = object.metadata;
    const owners = object.metadata.ownerReferences ?? [];
    // An owner that waits for its dependents waits for this one, perhaps.
    const waiting: string[] = [];
    let lacksOwner = false;
    for (const owner of owners) {
      const found = this.#find(owner, object, view);
      if (found === undefined) lacksOwner = true;
      else if (isDeletingDependents(found.object)) waiting.push(keyOf(found));
    }
    const stored = view.get(resource, { namespace, name });
    if (stored?.metadata.uid !== uid) {
      this.#remember(uid);
      return [...waiting, ...this.#dependents(uid, view).map(keyOf)];
    }
    if (isDeletingDependents(object)) {
      const dependents = this.#dependents(uid, view).map(keyOf);
      return [...waiting, keyOf({ resource, object }), ...dependents];
    }
    // If all owners stay, there is nothing to do until one of them changes, which queues this one.
    const concerned = lacksOwner || waiting.length > 0 || isOrphaning(object);
    return concerned ? [...waiting, keyOf({ resource, object })] : waiting;
  }

  /** @param key `resource namespace/name`. */
  plan(key: string, input: PlanInput): Action[] {
    const [name, place] = key.split(" ");
    const resource = this.#byName.get(name)!;
    const object = input.view.get(resource, parseObjectKey(place));
    if (object === undefined) return [];
    const item = { resource, object };
    if (isOrphaning(object)) return this.#planOrphans(item, input.view);
    if (isDeletingDependents(object)) return this.#planForeground(item, input.view);
    if (object.metadata.deletionTimestamp !== undefined) return [];
    return this.#planDependent(item, input.view);
  }

  /** With foreground deletion an owner is deleted last, after all blocking dependents. */
  #planForeground(item: Item, view: View): Action[] {
    const uid = item.object.metadata.uid!;
    const blocked = this.#dependents(uid, view).some(({ object }) =>
      object.metadata.ownerReferences!.some((owner) =>
        owner.uid === uid && owner.blockOwnerDeletion === true
      )
    );
    return blocked ? [] : [dropFinalizer(item, FOREGROUND)];
  }

  /** Dependents are orphaned before their owner is deleted. */
  #planOrphans(item: Item, view: View): Action[] {
    const uid = item.object.metadata.uid!;
    const dependents = this.#dependents(uid, view);
    const release: Action[] = dependents.length === 0 ? [] : [{
      kind: "batch",
      slowStart: false,
      writes: dependents.map((dependent) => dropOwners(dependent, new Set([uid]), [])),
    }];
    return [...release, dropFinalizer(item, ORPHAN)];
  }

  #planDependent(item: Item, view: View): Action[] {
    const owners = item.object.metadata.ownerReferences ?? [];
    if (owners.length === 0) return [];
    const states = owners.map((owner) => ({ owner, state: this.#stand(owner, item, view) }));
    const of = (state: OwnerState) =>
      states.filter((one) => one.state === state).map((one) => one.owner);
    if (of("unknown").length > 0) return [];
    const dangling = of("dangling");
    const waiting = of("waiting");
    const guards = dangling
      .filter((owner) => !this.#gone.has(owner.uid))
      .map((owner) => this.#absent(owner, item));
    if (of("solid").length > 0) {
      const lost = new Set([...dangling, ...waiting].map((owner) => owner.uid));
      return lost.size === 0 ? [] : [dropOwners(item, lost, guards)];
    }
    const { uid, finalizers = [] } = item.object.metadata;
    const dependents = this.#dependents(uid!, view);
    const hasDependents = dependents.length > 0;
    const propagationPolicy = finalizers.includes(ORPHAN)
      ? "Orphan" as const
      : finalizers.includes(FOREGROUND) || (waiting.length > 0 && hasDependents)
      ? "Foreground" as const
      : "Background" as const;
    // Its owner waits for it, and one that it would wait for is waiting too: perhaps for each other.
    const mayBeCircle = waiting.length > 0 &&
      dependents.some(({ object }) => isDeletingDependents(object));
    return [...(mayBeCircle ? [unblockOwners(item)] : []), {
      kind: "delete",
      resource: item.resource,
      object: item.object,
      options: { propagationPolicy, preconditions: { uid: uid! } },
      guards,
    }];
  }

  #stand(owner: OwnerReference, item: Item, view: View): OwnerState {
    const resource = this.#resourceOf(owner);
    if (resource === undefined) return "unknown";
    // A namespaced owner can't own objects outside of its namespace.
    if (resource.namespaced && !item.object.metadata.namespace) return "unknown";
    const found = this.#find(owner, item.object, view);
    if (found === undefined) return "dangling";
    return isDeletingDependents(found.object) ? "waiting" : "solid";
  }

  #absent(owner: OwnerReference, item: Item): Guard {
    const resource = this.#resourceOf(owner)!;
    const { namespace } = item.object.metadata;
    const place = { ...(resource.namespaced ? { namespace } : {}), name: owner.name };
    return { kind: "absent", resource, place, uid: owner.uid };
  }

  #find(owner: OwnerReference, dependent: KubeObject, view: View): Item | undefined {
    const resource = this.#resourceOf(owner);
    if (resource === undefined) return undefined;
    const { namespace } = dependent.metadata;
    const object = view.get(resource, {
      ...(resource.namespaced ? { namespace } : {}),
      name: owner.name,
    });
    return object?.metadata.uid === owner.uid ? { resource, object } : undefined;
  }

  #resourceOf(owner: OwnerReference): Resource | undefined {
    const slash = owner.apiVersion.indexOf("/");
    const group = slash < 0 ? "" : owner.apiVersion.slice(0, slash);
    return this.#byKind.get(`${group}/${owner.kind}`);
  }

  #dependents(uid: string, view: View): Item[] {
    const at = { index: BY_OWNER, value: uid };
    const items: Item[] = [];
    for (const resource of this.resources) {
      for (const object of view.byIndex(resource, at)) items.push({ resource, object });
    }
    return items;
  }

  #remember(uid: string): void {
    this.#gone.add(uid);
    if (this.#gone.size <= GONE_LIMIT) return;
    this.#gone.delete((this.#oldestGone ??= this.#gone.values()).next().value!);
  }
}

/** Most updates are reports of status, which change nothing here. */
function hasSameOwnership({ metadata: now }: KubeObject, { metadata: old }: KubeObject): boolean {
  return now.deletionTimestamp === old.deletionTimestamp &&
    equalJson(now.ownerReferences, old.ownerReferences) &&
    equalJson(now.finalizers, old.finalizers);
}

function keyOf(item: Item): string {
  return `${resourceName(item.resource)} ${objectKey(item.object)}`;
}

function isDeletingDependents(object: KubeObject): boolean {
  return object.metadata.deletionTimestamp !== undefined &&
    (object.metadata.finalizers ?? []).includes(FOREGROUND);
}

function isOrphaning(object: KubeObject): boolean {
  return object.metadata.deletionTimestamp !== undefined &&
    (object.metadata.finalizers ?? []).includes(ORPHAN);
}

function placeOf(object: KubeObject): { namespace?: string; name: string } {
  const { namespace, name = "" } = object.metadata;
  return { ...(namespace === undefined ? {} : { namespace }), name };
}

function dropFinalizer(item: Item, finalizer: string): Write {
  const { uid, resourceVersion, finalizers = [] } = item.object.metadata;
  const left = finalizers.filter((one) => one !== finalizer);
  return {
    kind: "patch",
    resource: item.resource,
    place: placeOf(item.object),
    body: {
      metadata: { uid, resourceVersion, finalizers: left.length === 0 ? null : left },
    },
  };
}

/** Its owners may go before it does. */
function unblockOwners(item: Item): Write {
  const { uid, resourceVersion, ownerReferences = [] } = item.object.metadata;
  return {
    kind: "patch",
    resource: item.resource,
    place: placeOf(item.object),
    body: {
      metadata: {
        uid,
        resourceVersion,
        ownerReferences: ownerReferences.map((owner) => ({ ...owner, blockOwnerDeletion: false })),
      },
    },
  };
}

function dropOwners(item: Item, uids: ReadonlySet<string>, guards: readonly Guard[]): Write {
  const { uid, resourceVersion, ownerReferences = [] } = item.object.metadata;
  const left = ownerReferences.filter((owner) => !uids.has(owner.uid));
  return {
    kind: "patch",
    resource: item.resource,
    place: placeOf(item.object),
    body: {
      metadata: { uid, resourceVersion, ownerReferences: left.length === 0 ? null : left },
    },
    guards,
  };
}
