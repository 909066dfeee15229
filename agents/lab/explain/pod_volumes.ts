/** The state of a pod's claims and their volumes. */
import { storageClassOf } from "../../api/kinds/storage/persistent_volume.ts";
import { claimKeys, isBound } from "../../kube_scheduler/storage/encode_volumes.ts";
import type { PersistentVolumeClaim, Pod } from "../../api/types.ts";
import { SELECTED_NODE } from "../../kube_scheduler/storage/encode_volumes.ts";
import type { VolumeLookup } from "../../kube_scheduler/storage/volume_lookup.ts";

export interface VolumeClaimAccount {
  /** "namespace/name" */
  readonly name: string;
  /** Name of its volume, "" if it has none. */
  readonly volumeName: string;
  /** Its state, as the end of a sentence that starts with its name. */
  readonly state: string;
}

function stateOf(claim: PersistentVolumeClaim, lookup: VolumeLookup): string {
  const { metadata, spec, status } = claim;
  if (metadata.deletionTimestamp !== undefined) return "is being deleted";
  if (status?.phase === "Lost") return `has lost its volume ${spec?.volumeName ?? ""}`;
  if (isBound(claim)) {
    const volume = lookup.volume(spec?.volumeName ?? "");
    if (volume === undefined) return `is bound to ${spec?.volumeName}, which no longer exists`;
    const reach = volume.spec?.nodeAffinity === undefined
      ? ""
      : ", which only some nodes can access";
    return `is bound to ${spec?.volumeName}${reach}`;
  }
  const className = storageClassOf(claim);
  const storageClass = lookup.storageClass(className);
  if (storageClass === undefined) {
    return className === ""
      ? "has no volume and no storage class: it has to be bound manually"
      : `waits for its storage class ${className}, which does not exist`;
  }
  const { provisioner = "", volumeBindingMode } = storageClass;
  if (volumeBindingMode !== "WaitForFirstConsumer") {
    return `waits for a volume of class ${className}, whatever the pod's node`;
  }
  const selected = metadata.annotations?.[SELECTED_NODE];
  return selected === undefined || provisioner === "kubernetes.io/no-provisioner"
    ? `gets a volume of class ${className} (${provisioner}) when the pod has a node`
    : `waits for ${provisioner} to provision a volume for ${selected}`;
}

/** @returns an account of each claim of the pod's volumes. */
export function volumeClaimsOf(pod: Pod, lookup: VolumeLookup): VolumeClaimAccount[] {
  const namespace = pod.metadata.namespace ?? "";
  return claimKeys(pod).map((key) => {
    const claim = lookup.claim(namespace, key.slice(namespace.length + 1));
    if (claim === undefined) return { name: key, volumeName: "", state: "does not exist" };
    return {
      name: key,
      volumeName: claim.spec?.volumeName ?? "",
      state: stateOf(claim, lookup),
    };
  });
}
