/**
 * The names of an attached volume for controllers, drivers and kubelets.
 * Source: pkg/volume/csi/{csi_attacher,csi_plugin}.go (v1.36).
 */
import { createHash } from "node:crypto";
import type { PersistentVolume } from "../api/schema/generated/core_v1.ts";

/** Annotation of nodes whose kubelet leaves attaching volumes to the controller. */
export const MANAGED_ATTACH = "volumes.kubernetes.io/controller-managed-attach-detach";

const PREFIX = "kubernetes.io/csi/";
const SEPARATOR = "^";

/** Name of a CSI volume in a node's status. */
export function uniqueNameOf({ spec }: PersistentVolume): string | undefined {
  const { csi } = spec;
  return csi && csiNameOf(csi.driver, csi.volumeHandle);
}

export function csiNameOf(driver: string, handle: string): string {
  return `${PREFIX}${driver}${SEPARATOR}${handle}`;
}

/** @returns the name of the VolumeAttachment for a volume on a node */
export function attachmentNameOf(uniqueName: string, nodeName: string): string {
  const [driver, ...handle] = uniqueName.slice(PREFIX.length).split(SEPARATOR);
  const text = `${handle.join(SEPARATOR)}${driver}${nodeName}`;
  return `csi-${createHash("sha256").update(text).digest("hex")}`;
}
