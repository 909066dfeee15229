/**
 * Watches storage objects for the pods with claims. That includes bound pods: their claims can
 * arrive after them, and decide which volumes are in use.
 * Source: the event handlers of Kubernetes v1.36 for storage.
 */
import type { KubeObject } from "../../api/meta.ts";
import type { Resource } from "../../api/resource.ts";
import type { Change } from "../../client/informer.ts";
import type { StorageEvent } from "../../../scheduler/mod.ts";
import { claimKey, type ResolvedVolumes } from "./encode_volumes.ts";
import type { CSIDriver, PersistentVolumeClaim, Pod } from "../../api/types.ts";
import {
  capacityEvent,
  changeOfRequirement,
  claimEvent,
  classEvent,
  driverEvent,
  volumeEvent,
} from "./storage_events.ts";
import {
  csiDrivers,
  csiStorageCapacities,
  persistentVolumeClaims,
  persistentVolumes,
  storageClasses,
} from "../../api/resources.ts";

type Observe = (change: Change<KubeObject>) => void;

const NO_PODS: ReadonlySet<string> = new Set();

interface Followed {
  readonly pod: Pod;
  readonly found: ResolvedVolumes;
  /** True if `takeChanged` has returned it. */
  isReported: boolean;
}

export class StorageWatch {
  /** Pods with claims, by uid. */
  readonly #pods = new Map<string, Followed>();
  /** Source, as in `ResolvedVolumes` -> uids of those pods. */
  readonly #users = new Map<string, Set<string>>();
  /** Uids of pods that depend on all volumes, classes, drivers and capacities. */
  readonly #open = new Set<string>();
  readonly #changed = new Set<string>();
  #changedForOpen = false;
  #events: StorageEvent[] = [];

  /** @returns resources to watch, with their handlers. */
  handlers(): readonly (readonly [Resource, Observe])[] {
    const forOpen = <T extends KubeObject>(eventOf: (change: Change<T>) => StorageEvent | null) =>
      ((change: Change<T>) => {
        if (this.#pods.size === 0) return;
        this.#changedForOpen = true;
        this.#notify(eventOf(change));
      }) as Observe;
    const claim: Observe = (change) => {
      const { namespace = "", name = "" } = change.object.metadata;
      const users = this.#change(claimKey(namespace, name));
      if (users !== undefined) {
        this.#notify(claimEvent(change as Change<PersistentVolumeClaim>, new Set(users)));
      }
    };
    const ofVolume = forOpen(volumeEvent);
    const volume: Observe = (change) => {
      this.#change(change.object.metadata.name ?? "");
      ofVolume(change);
    };
    const ofDriver = forOpen(driverEvent);
    const driver: Observe = (change) => {
      // Bound claims also depend on this.
      if (changeOfRequirement(change as Change<CSIDriver>) !== 0) {
        for (const source of this.#users.keys()) this.#changed.add(source);
      }
      ofDriver(change);
    };
    return [
      [persistentVolumeClaims, claim],
      [persistentVolumes, volume],
      [storageClasses, forOpen(classEvent)],
      [csiDrivers, driver],
      [csiStorageCapacities, forOpen(capacityEvent)],
    ];
  }

  /** @returns uids of the affected pods, undefined if there are none. */
  #change(source: string): ReadonlySet<string> | undefined {
    const users = this.#users.get(source);
    // Pods that are added later use the new state.
    if (users !== undefined) this.#changed.add(source);
    return users;
  }

  /**
   * Registers a pod.
   * @param found the current result for its volumes
   */
  follow(pod: Pod, found: ResolvedVolumes): void {
    const { sources, isOpen } = found;
    if (sources.length === 0) return;
    const { uid = "" } = pod.metadata;
    this.#pods.set(uid, { pod, found, isReported: false });
    if (isOpen) this.#open.add(uid);
    for (const source of sources) {
      const users = this.#users.get(source);
      if (users === undefined) this.#users.set(source, new Set([uid]));
      else users.add(uid);
    }
  }

  /**
   * Ends the registration by `follow`, if there is one.
   * @returns the result for the pod's volumes, if it is still valid
   */
  forget({ metadata: { uid = "" }, spec: { volumes } }: Pod): ResolvedVolumes | undefined {
    const known = this.#pods.get(uid);
    if (known === undefined) return undefined;
    const { found } = known;
    const isCurrent = this.#isCurrent(known) && known.pod.spec.volumes === volumes;
    this.#pods.delete(uid);
    if (found.isOpen) this.#open.delete(uid);
    for (const source of found.sources) {
      const users = this.#users.get(source);
      if (users?.has(uid) !== true) continue;
      // Usually a pod is the only user of its claims, and removing the last member of a set is
      // expensive.
      if (users.size === 1) this.#users.delete(source);
      else users.delete(uid);
    }
    return isCurrent ? found : undefined;
  }

  #isCurrent({ isReported, found: { sources, isOpen } }: Followed): boolean {
    if (isReported || isOpen && this.#changedForOpen) return false;
    for (const source of sources) if (this.#changed.has(source)) return false;
    return true;
  }

  /** @returns pods to encode again, and then events to process in this order. */
  takeChanged(): { readonly pods: readonly Pod[]; readonly events: readonly StorageEvent[] } {
    const events = this.#events;
    const uids = new Set(this.#changedForOpen ? this.#open : NO_PODS);
    for (const source of this.#changed) {
      for (const uid of this.#users.get(source) ?? NO_PODS) uids.add(uid);
    }
    this.#events = [];
    this.#changedForOpen = false;
    this.#changed.clear();
    const pods = Array.from(uids, (uid) => {
      const followed = this.#pods.get(uid)!;
      followed.isReported = true;
      return followed.pod;
    });
    return { pods, events };
  }

  #notify(event: StorageEvent | null): void {
    if (event !== null) this.#events.push(event);
  }
}
