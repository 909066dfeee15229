/** Access to the storage objects that the scheduler reads: from informers, or from a snapshot. */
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
