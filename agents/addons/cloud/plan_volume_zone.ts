/**
 * Labels volumes with where their cloud keeps them, by which pods follow them there.
 * Source: k8s.io/cloud-provider PVLabeler (v1.36).
 */
import { persistentVolumes } from "../../api/resources.ts";
import type { PersistentVolume } from "../../api/types.ts";
import type { Action, Call, Controller, PlanInput } from "../../runtime/controller.ts";
import type { Volumes } from "./provider.ts";

const ZONE = "topology.kubernetes.io/zone";

/** The controller over a provider's volumes. */
export function volumeZoneController(volumes: Volumes): Controller {
  return {
    name: "cloud-volume-controller",
    workers: 1,
    watches: [{
      resource: persistentVolumes,
      keysOf: ({ metadata }) => metadata.labels?.[ZONE] === undefined ? [metadata.name!] : [],
      ignoreUpdate: () => true,
    }],
    plan: planVolumeZone,
    call: (volume: PersistentVolume) => volumes.labelsOf(volume),
  };
}

/** @param key the volume's name. */
function planVolumeZone(key: string, { view }: PlanInput): readonly Action[] {
  const volume = view.get<PersistentVolume>(persistentVolumes, { name: key });
  if (volume === undefined || volume.metadata.labels?.[ZONE] !== undefined) return [];
  const call: Call<PersistentVolume, Readonly<Record<string, string>>> = {
    kind: "call",
    request: volume,
    next: (labels) =>
      Object.keys(labels).length === 0 ? [] : [{
        kind: "patch",
        resource: persistentVolumes,
        place: { name: key },
        body: { metadata: { uid: volume.metadata.uid, labels } },
      }],
  };
  return [call];
}
