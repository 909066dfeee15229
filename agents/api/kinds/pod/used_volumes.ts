/**
 * PURE. The volumes that a pod's containers use. Others are not set up, so they can't block it.
 * Source: GetPodVolumeNames of pkg/volume/util (v1.36).
 */
import type { Pod } from "../../types.ts";

/** @returns the pod without its unused volumes */
export function withUsedVolumes(pod: Pod): Pod {
  const { containers = [], ephemeralContainers = [], initContainers = [], volumes = [] } = pod.spec;
  const names = new Set(
    [...initContainers, ...containers, ...ephemeralContainers].flatMap((
      { env = [], volumeDevices = [], volumeMounts = [] },
    ) => [
      ...[...volumeMounts, ...volumeDevices].map(({ name }) => name),
      ...env.map(({ valueFrom }) => valueFrom?.fileKeyRef?.volumeName),
    ]),
  );
  const used = volumes.filter(({ name }) => names.has(name));
  return used.length === volumes.length ? pod : { ...pod, spec: { ...pod.spec, volumes: used } };
}
