/**
 * The volume behind a pod's claim: a directory of this node, or a CSI driver's volume.
 * Source: createVolumeSpec of pkg/kubelet/volumemanager/populator (v1.36).
 */
import { directoryNodeOf } from "../../api/kinds/storage/local_path.ts";
import type { KubeObject } from "../../api/meta.ts";
import { type CsiVolume, persistentVolume } from "../csi/mount_request.ts";
import { checkVolumeMode, localDevice } from "./block_devices.ts";
import { type BoundClaim, growthOf } from "./claimed_volumes.ts";
import type { PodVolume, RenewAt, VolumeContext, VolumeKind } from "./contract.ts";
import { REPEAT_MILLIS } from "./csi.ts";
import { hostPath } from "./host_path.ts";
import { giveToPod } from "./ownership.ts";

export const persistentVolumeClaim: VolumeKind = {
  name: "persistentVolumeClaim",
  setUp: (volume, context) => setUpClaim(volume, volume.source.claimName, context),
  refresh: (volume, context) => refreshClaim(volume, volume.source.claimName, context),
  tearDown,
};

/** The claim is made for the pod, under a name that follows from the pod's. */
export const ephemeral: VolumeKind = {
  name: "ephemeral",
  setUp: (volume, context) =>
    setUpClaim(volume, `${volume.pod.metadata.name}-${volume.name}`, context),
  refresh: (volume, context) =>
    refreshClaim(volume, `${volume.pod.metadata.name}-${volume.name}`, context),
  tearDown,
};

async function setUpClaim(
  volume: PodVolume,
  claimName: string,
  context: VolumeContext,
): ReturnType<VolumeKind["setUp"]> {
  const { pod, source } = volume;
  const isOwn = source.volumeClaimTemplate !== undefined;
  const isFirst = context.renew === undefined;
  const bound = await context.claims[isFirst ? "read" : "find"](pod, { claimName, isOwn });
  const found = bound.volume;
  const { spec } = found;
  checkVolumeMode(pod, volume.name, found);
  if (spec.csi !== undefined) {
    const path = await context.csi.setUp(volume, driverVolume(volume, found), context);
    if (isFirst) await grow(volume, bound, context);
    return path;
  }
  if (spec.volumeMode === "Block") return await localDevice(found);
  const isLocalPath = directoryNodeOf(found) !== undefined;
  if (spec.hostPath !== undefined && !isLocalPath) {
    return await hostPath.setUp({ ...volume, source: spec.hostPath }, context);
  }
  if (spec.local === undefined && !isLocalPath) {
    const kind = Object.keys(spec).find((name) => SOURCES.includes(name)) ?? "unknown";
    throw new Error(`volume kind ${kind} is not supported on this node`);
  }
  const path: string = isLocalPath ? await context.claims.directoryOf(found) : spec.local.path;
  const { isBlockDevice, isDirectory } = await Deno.stat(path);
  if (isBlockDevice) throw new Error(`${path} is a device: its volume needs volumeMode Block`);
  if (!isDirectory) throw new Error(`${path} is not a directory`);
  if (source.readOnly !== true) await giveOnce(path, volume);
  return path;
}

/** An entry at the volume's path in the pod's directory shows that fsGroup was applied. */
async function giveOnce(path: string, { directory, pod }: PodVolume): Promise<void> {
  if (await Deno.stat(directory).then(() => true, () => false)) return;
  await giveToPod(path, pod, { isReadOnly: false });
  await Deno.mkdir(directory);
}

function tearDown({ directory, pod }: PodVolume, { csi }: VolumeContext): Promise<void> {
  return csi.takeDown(directory, String(pod.metadata.uid));
}

function driverVolume({ source }: PodVolume, found: KubeObject): CsiVolume {
  return persistentVolume(found, source.readOnly === true);
}

/**
 * Volumes of drivers can be expanded under a running pod, and some drivers must be called
 * periodically.
 */
async function refreshClaim(
  volume: PodVolume,
  claimName: string,
  context: VolumeContext,
): Promise<RenewAt> {
  const isOwn = volume.source.volumeClaimTemplate !== undefined;
  const bound = await context.claims.find(volume.pod, { claimName, isOwn });
  if (bound.volume.spec.csi === undefined) return Infinity;
  await context.csi.adopt(volume);
  context.renew?.(volume.name, async () => {
    const current = await context.claims.read(volume.pod, { claimName, isOwn });
    await context.csi.republish(volume, driverVolume(volume, current.volume), context);
    await grow(volume, current, context);
    return false;
  });
  return context.nowMillis() + REPEAT_MILLIS;
}

/** The claim has the size of the file system; its volume can be larger already. */
async function grow(
  volume: PodVolume,
  bound: BoundClaim,
  { claims, csi }: VolumeContext,
): Promise<void> {
  const bytes = growthOf(bound);
  if (bytes === null || !await csi.expand(volume, driverVolume(volume, bound.volume), bytes)) {
    return;
  }
  await claims.noteGrowth(bound);
}

const SOURCES = ["nfs", "iscsi", "fc", "flexVolume", "cephfs", "rbd"];
