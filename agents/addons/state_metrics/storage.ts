/** PURE. Metrics about volumes, claims, classes, Secrets and ConfigMaps. Source: docs/metrics/storage. */
import { unitsOf } from "../../api/quantity.ts";
import type {
  ConfigMap,
  PersistentVolume,
  PersistentVolumeClaim,
  Secret,
  StorageClass,
  VolumeAttachment,
} from "../../api/types.ts";
import { created, type Family, info, states, value } from "./families.ts";

const VOLUME = "kube_persistentvolume";

export const VOLUME_FAMILIES: readonly Family<PersistentVolume>[] = [
  info(`${VOLUME}_info`, "Information about persistentvolume.", ({ spec = {} }) => {
    const { fc, iscsi, nfs, csi, local, hostPath } = spec;
    return {
      storageclass: spec.storageClassName ?? "",
      gce_persistent_disk_name: spec.gcePersistentDisk?.pdName ?? "",
      ebs_volume_id: spec.awsElasticBlockStore?.volumeID ?? "",
      azure_disk_name: spec.azureDisk?.diskName ?? "",
      fc_wwids: fc?.wwids?.join() ?? "",
      fc_lun: String(fc?.lun ?? ""),
      fc_target_wwns: fc?.targetWWNs?.join() ?? "",
      iscsi_target_portal: iscsi?.targetPortal ?? "",
      iscsi_iqn: iscsi?.iqn ?? "",
      iscsi_lun: String(iscsi?.lun ?? ""),
      iscsi_initiator_name: iscsi?.initiatorName ?? "",
      nfs_server: nfs?.server ?? "",
      nfs_path: nfs?.path ?? "",
      csi_driver: csi?.driver ?? "",
      csi_volume_handle: csi?.volumeHandle ?? "",
      local_path: local?.path ?? "",
      local_fs: local?.fsType ?? "",
      host_path: hostPath?.path ?? "",
      host_path_type: hostPath?.type ?? "",
      reclaim_policy: spec.persistentVolumeReclaimPolicy ?? "",
    };
  }),
  created(`${VOLUME}_created`),
  value(
    `${VOLUME}_capacity_bytes`,
    "Persistentvolume capacity in bytes.",
    ({ spec }) => unitsOf(spec?.capacity?.storage),
  ),
  states(
    `${VOLUME}_status_phase`,
    "The phase indicates if a volume is available, bound to a claim, or released by a claim.",
    ["phase", ["Pending", "Available", "Bound", "Released", "Failed"]],
    ({ status }) => status?.phase,
  ),
  {
    name: `${VOLUME}_claim_ref`,
    help: "Information about the Persistent Volume Claim Reference.",
    samples: ({ spec }) => {
      const claim = spec?.claimRef;
      if (claim === undefined) return [];
      return [[{ name: claim.name ?? "", claim_namespace: claim.namespace ?? "" }, 1]];
    },
  },
];

export const CLAIM_FAMILIES: readonly Family<PersistentVolumeClaim>[] = [
  info(`${VOLUME}claim_info`, "Information about persistent volume claim.", (claim) => ({
    storageclass: claim.spec?.storageClassName ?? "",
    volumename: claim.spec?.volumeName ?? "",
    volumemode: claim.spec?.volumeMode ?? "",
  })),
  created(`${VOLUME}claim_created`),
  {
    name: `${VOLUME}claim_access_mode`,
    help: "The access mode(s) specified by the persistent volume claim.",
    samples: ({ spec }) => (spec?.accessModes ?? []).map((mode) => [{ access_mode: mode }, 1]),
  },
  value(
    `${VOLUME}claim_resource_requests_storage_bytes`,
    "The capacity of storage requested by the persistent volume claim.",
    ({ spec }) => {
      const storage = spec?.resources?.requests?.storage;
      return storage === undefined ? undefined : unitsOf(storage);
    },
  ),
  states(
    `${VOLUME}claim_status_phase`,
    "The phase the persistent volume claim is currently in.",
    ["phase", ["Lost", "Bound", "Pending"]],
    ({ status }) => status?.phase,
  ),
];

export const CLASS_FAMILIES: readonly Family<StorageClass>[] = [
  info("kube_storageclass_info", "Information about storageclass.", (storageClass) => ({
    provisioner: storageClass.provisioner ?? "",
    reclaim_policy: storageClass.reclaimPolicy ?? "Delete",
    volume_binding_mode: storageClass.volumeBindingMode ?? "Immediate",
  })),
  created("kube_storageclass_created"),
];

export const ATTACHMENT_FAMILIES: readonly Family<VolumeAttachment>[] = [
  info("kube_volumeattachment_info", "Information about volumeattachment.", ({ spec }) => ({
    attacher: spec?.attacher ?? "",
    node: spec?.nodeName ?? "",
  })),
  created("kube_volumeattachment_created"),
  value("kube_volumeattachment_status_attached", "Whether the volume is attached.", (
    { status },
  ) => Number(status?.attached ?? false)),
];

export const SECRET_FAMILIES: readonly Family<Secret>[] = [
  info("kube_secret_info", "Information about secret.", () => ({})),
  created("kube_secret_created"),
  info("kube_secret_type", "Type about secret.", ({ type = "" }) => ({ type })),
  value(
    "kube_secret_metadata_resource_version",
    "Version of the object.",
    ({ metadata }) => Number(metadata.resourceVersion ?? 0),
  ),
];

export const CONFIG_MAP_FAMILIES: readonly Family<ConfigMap>[] = [
  info("kube_configmap_info", "Information about configmap.", () => ({})),
  created("kube_configmap_created"),
  value(
    "kube_configmap_metadata_resource_version",
    "Version of the object.",
    ({ metadata }) => Number(metadata.resourceVersion ?? 0),
  ),
];
