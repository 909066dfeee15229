/** Finds the program with which mount(8) mounts NFS. */
import { existsSync } from "node:fs";
import { join } from "node:path";

export const NO_NFS_HELPER =
  "no mount.nfs program: install the package nfs-common (on Red Hat and SUSE, nfs-utils)";

/** @returns its path; null if this machine has none */
export function findNfsHelper(): string | null {
  const directories = ["/sbin", "/usr/sbin", ...Deno.env.get("PATH")?.split(":") ?? []];
  return directories.map((one) => join(one, "mount.nfs")).find(existsSync) ?? null;
}
