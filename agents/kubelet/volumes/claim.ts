/**
 * The volume behind a pod's claim: a directory of this node, or a CSI driver's volume.
 * Source: createVolumeSpec of pkg/kubelet/volumemanager/populator (v1.36).
 */
import { join } from "node:path";
import { nodeMatcher } from "../../api/kinds/pod/node_match.ts";
import { directoryNodeOf } from "../../api/kinds/storage/local_path.ts";
import type {
  EphemeralVolumeSource,
  PersistentVolume,
  PersistentVolumeClaimVolumeSource,
} from "../../api/types.ts";
import { type CsiVolume, persistentVolume } from "../csi/mount_request.ts";
import { checkVolumeMode, localDevice } from "./block_devices.ts";
import { type BoundClaim, type ClaimQuestion, growthOf } from "./claimed_volumes.ts";
import type { MountedImage, PodVolume, RenewAt, VolumeContext, VolumeKind } from "./contract.ts";
import { REPEAT_MILLIS } from "./csi.ts";
import { mountDevice } from "./device_mount.ts";
import { hostPath } from "./host_path.ts";
import { giveToPod } from "./ownership.ts";
import { partsDirectory } from "./sub_path.ts";

type ClaimVolume = PodVolume<Partial<PersistentVolumeClaimVolumeSource> & EphemeralVolumeSource>;

export const persistentVolumeClaim: VolumeKind<ClaimVolume["source"]> = {
  name: "persistentVolumeClaim",
  setUp,
  refresh,
  needsLabel,
  tearDown,
};

export const ephemeral: typeof persistentVolumeClaim = {
  ...persistentVolumeClaim,
  name: "ephemeral",
};

/** An ephemeral claim is made for the pod, under a name that follows from the pod's. */
function claimOf({ name, pod, source }: ClaimVolume): ClaimQuestion {
  const { claimName = `${pod.metadata.name}-${name}`, volumeClaimTemplate } = source;
  return { claimName, isOwn: volumeClaimTemplate !== undefined };
}

async function setUp(volume: ClaimVolume, context: VolumeContext): Promise<string | MountedImage> {
  const { pod, source } = volume;
  const isFirst = context.renew === undefined;
  const bound = await context.claims[isFirst ? "read" : "find"](pod, claimOf(volume));
  const found = bound.volume;
  const { spec } = found;
  checkVolumeMode(pod, volume.name, found);
  if (isFirst) checkNode(found, context);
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
  const path = isLocalPath
    ? await context.claims.directoryOf(found)
    : await localDirectory(volume, found, context);
  if (!(await Deno.stat(path)).isDirectory) throw new Error(`${path} is not a directory`);
  if (source.readOnly !== true) await giveOnce(path, volume);
  return path;
}

/** A pod with a `nodeName` bypasses the scheduler, and would get the path on the wrong machine. */
function checkNode({ metadata, spec }: PersistentVolume, { node }: VolumeContext): void {
  const required = spec.nodeAffinity?.required;
  if (required === undefined || node === undefined) return;
  const nodeAffinity = { requiredDuringSchedulingIgnoredDuringExecution: required };
  if (nodeMatcher({ containers: [], affinity: { nodeAffinity } })(node())) return;
  throw new Error(`this node does not match the nodeAffinity of volume ${metadata.name}`);
}

async function localDirectory(
  { name, pod, source }: ClaimVolume,
  found: PersistentVolume,
  { root }: VolumeContext,
): Promise<string> {
  const { path } = found.spec.local!;
  if (!(await Deno.stat(path)).isBlockDevice) return path;
  // It is unmounted with the pod's subPaths. No container can have this name.
  const target = join(
    partsDirectory(join(root, "pods", String(pod.metadata.uid))),
    name,
    "_device",
    "0",
  );
  await mountDevice(await Deno.realPath(path), target, found, source.readOnly === true);
  return target;
}

/** An entry at the volume's path in the pod's directory shows that fsGroup was applied. */
async function giveOnce(path: string, { directory, pod }: ClaimVolume): Promise<void> {
  if (await Deno.stat(directory).then(() => true, () => false)) return;
  // The administrator's path can be a link, unlike the files below it.
  await giveToPod(await Deno.realPath(path), pod, { isReadOnly: false });
  await Deno.mkdir(directory);
}

/**
 * A hostPath keeps its label, because it can be any directory of the machine.
 * Source: GetAttributes of pkg/volume/local and pkg/volume/csi (v1.36).
 */
async function needsLabel(volume: ClaimVolume, { claims, csi }: VolumeContext): Promise<boolean> {
  const { volume: found } = await claims.find(volume.pod, claimOf(volume));
  const { spec } = found;
  if (volume.source.readOnly || spec.csi?.readOnly) return false;
  if (spec.csi !== undefined) return await csi.storesLabels(volume);
  return spec.local !== undefined || directoryNodeOf(found) !== undefined;
}

function tearDown({ directory, pod }: ClaimVolume, { csi }: VolumeContext): Promise<void> {
  return csi.takeDown(directory, String(pod.metadata.uid));
}

function driverVolume({ source }: ClaimVolume, found: PersistentVolume): CsiVolume {
  return persistentVolume(found, source.readOnly === true);
}

/**
 * Volumes of drivers can be expanded under a running pod, and some drivers must be called
 * periodically.
 */
async function refresh(volume: ClaimVolume, context: VolumeContext): Promise<RenewAt> {
  const bound = await context.claims.find(volume.pod, claimOf(volume));
  if (bound.volume.spec.csi === undefined) return Infinity;
  await context.csi.adopt(volume, driverVolume(volume, bound.volume));
  context.renew?.(volume.name, async () => {
    const current = await context.claims.read(volume.pod, claimOf(volume));
    await context.csi.republish(volume, driverVolume(volume, current.volume), context);
    await grow(volume, current, context);
    return false;
  });
  return context.nowMillis() + REPEAT_MILLIS;
}

/** The claim has the size of the file system; its volume can be larger already. */
async function grow(
  volume: ClaimVolume,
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
