/** Access to the storage objects that the scheduler reads: from informers, or from a snapshot. */
import {
  csiDrivers,
  csiStorageCapacities,
  persistentVolumeClaims,
  persistentVolumes,
  storageClasses,
} from "../../api/resources.ts";
import type { InformerSet } from "../../client/informer_set.ts";
import type {
  CSIDriver,
  CSIStorageCapacity,
  PersistentVolume,
  PersistentVolumeClaim,
  StorageClass,
} from "../../api/types.ts";

export interface VolumeLookup {
  /** True if the claims could not be listed, so that a missing one might exist. */
  readonly areClaimsUnread?: boolean;
  claim(namespace: string, name: string): PersistentVolumeClaim | undefined;
  volume(name: string): PersistentVolume | undefined;
  volumes(): readonly PersistentVolume[];
  storageClass(name: string): StorageClass | undefined;
  driver(name: string): CSIDriver | undefined;
  capacities(): readonly CSIStorageCapacity[];
}

export function volumeLookupOf(informers: InformerSet): VolumeLookup {
  const claims = informers.of<PersistentVolumeClaim>(persistentVolumeClaims).lister;
  const volumes = informers.of<PersistentVolume>(persistentVolumes).lister;
  const classes = informers.of<StorageClass>(storageClasses).lister;
  const drivers = informers.of<CSIDriver>(csiDrivers).lister;
  const capacities = informers.of<CSIStorageCapacity>(csiStorageCapacities).lister;
  return {
    claim: (namespace, name) => claims.get({ namespace, name }),
    volume: (name) => volumes.get({ name }),
    volumes: () => volumes.list(),
    storageClass: (name) => classes.get({ name }),
    driver: (name) => drivers.get({ name }),
    capacities: () => capacities.list(),
  };
}
