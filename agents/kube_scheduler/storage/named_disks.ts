/**
 * Inline volumes whose disks can conflict with those of other pods on a node.
 * Source: Kubernetes v1.36 scheduler plugin VolumeRestrictions.
 */
import { NO_VOLUMES } from "../../../scheduler/mod.ts";
import type { NamedDisk } from "../../../scheduler/mod.ts";
import type { Pod, Volume } from "../../api/types.ts";

const NO_DISKS = NO_VOLUMES.disks;

/** @returns the disk of a volume under each of its names. */
function disksOf(
  { gcePersistentDisk, awsElasticBlockStore, iscsi, rbd }: Volume,
): readonly NamedDisk[] {
  if (gcePersistentDisk !== undefined) {
    const { pdName, readOnly = false } = gcePersistentDisk;
    return [{ name: `gce/${pdName}`, isReadOnly: readOnly }];
  }
  // Attached to one instance at a time, for reading as well as for writing.
  if (awsElasticBlockStore !== undefined) {
    return [{ name: `aws/${awsElasticBlockStore.volumeID}`, isReadOnly: false }];
  }
  if (iscsi !== undefined) {
    return [{ name: `iscsi/${iscsi.iqn}`, isReadOnly: iscsi.readOnly ?? false }];
  }
  if (rbd === undefined) return NO_DISKS;
  const { monitors, pool = "rbd", image, readOnly = false } = rbd;
  // Every monitor of a Ceph cluster has the image, so one common monitor means that the disks are
  // the same.
  return monitors.map((monitor) => ({
    name: `rbd/${JSON.stringify([monitor, pool, image])}`,
    isReadOnly: readOnly,
  }));
}

/** @returns the disks of the pod's volumes. */
export function namedDisks({ spec: { volumes } }: Pod): readonly NamedDisk[] {
  let all = NO_DISKS;
  for (const volume of volumes ?? []) {
    const disks = disksOf(volume);
    if (disks.length > 0) all = [...all, ...disks];
  }
  return all;
}
