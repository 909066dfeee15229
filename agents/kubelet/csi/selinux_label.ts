/**
 * PURE. The SELinux label with which a driver mounts a volume, so that no file has to be relabelled.
 * Source: KEP-1710; GetMountSELinuxLabel of pkg/volume/util (v1.36).
 */
import type { Pod } from "../../api/types.ts";
import { parseMounts } from "../volumes/mountinfo.ts";

/**
 * @param volume name of the pod's volume
 * @returns an empty text if the pod opts out, or a container of the volume has no known level
 * Errors: throws if the containers need different labels.
 */
export function mountLabel({ spec }: Pod, volume: string): string {
  const { seLinuxChangePolicy, seLinuxOptions } = spec.securityContext ?? {};
  if (seLinuxChangePolicy === "Recursive") return "";
  const labels = new Set<string>();
  for (
    const { securityContext, volumeMounts = [] } of [
      ...spec.initContainers ?? [],
      ...spec.containers,
    ]
  ) {
    if (!volumeMounts.some(({ name }) => name === volume)) continue;
    const { level, user } = securityContext?.seLinuxOptions ?? seLinuxOptions ?? {};
    labels.add(level ? `${user || "system_u"}:object_r:container_file_t:${level}` : "");
  }
  if (labels.size > 1) {
    throw new Error(
      "its containers have different seLinuxOptions: make them equal, or set " +
        "seLinuxChangePolicy: Recursive",
    );
  }
  const [label = ""] = labels;
  // The label becomes part of a list of mount options.
  if (/^[\w.:,-]*$/.test(label)) return label;
  throw new Error(`invalid SELinux label ${JSON.stringify(label)}: correct seLinuxOptions`);
}

/** True if each file at this path has a label of its own, unlike on NFS or with `context=`. */
export function hasFileLabels(path: string, mountinfo: string): boolean {
  const options = parseMounts(mountinfo)
    .filter((mount) => mount.path === "/" || `${path}/`.startsWith(`${mount.path}/`))
    .sort((a, b) => a.path.length - b.path.length).at(-1)?.options ?? [];
  return options.includes("seclabel") && !options.some((one) => one.startsWith("context="));
}
