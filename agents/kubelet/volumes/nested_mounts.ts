/**
 * PURE. Mounts inside a read-only volume, in which the runtime can't create their mount points.
 * Source: pkg/volume/util/nested_volumes.go (v1.36).
 */
import { join } from "node:path";
import type { Pod, VolumeMount } from "../../api/types.ts";

/** @returns the paths, relative to a volume, at which the pod's containers mount other volumes */
export function nestedMountPoints({ spec }: Pod, volumeName: string): readonly string[] {
  const { containers = [], ephemeralContainers = [], initContainers = [] } = spec;
  return [...initContainers, ...containers, ...ephemeralContainers].flatMap((container) => {
    const mounts = container.volumeMounts ?? [];
    const paths = mounts.map(directoryOf);
    const whole = mounts.filter((one) =>
      one.name === volumeName && !one.subPath && !one.subPathExpr
    );
    return whole.map(directoryOf).flatMap((outer) => {
      const inner = paths.filter((path) => isBelow(path, outer));
      return inner.filter((path) => !inner.some((other) => isBelow(path, other)))
        .map((path) => path.slice(outer.length, -1));
    });
  });
}

/** Absolute, without `..`, and with a final slash. */
function directoryOf({ mountPath }: VolumeMount): string {
  return join("/", mountPath, "/");
}

function isBelow(path: string, directory: string): boolean {
  return path !== directory && path.startsWith(directory);
}
