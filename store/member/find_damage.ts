/** Examines the files of a stopped member as a repair does, and changes none of them. */
import type { Disk } from "../interfaces.ts";
import { MemberError } from "./member_error.ts";
import { type Damage, salvage } from "./salvage.ts";

/**
 * @returns null if the data is intact
 * Errors: throws as `resetCluster` rejects.
 */
export function findDamage(dataDirectory: string, disk: Disk): Damage | null {
  const list = (directory: string): string[] => listIfExists(disk, directory);
  if (["log", "snapshots"].every((name) => list(`${dataDirectory}/${name}`).length === 0)) {
    throw new Error(`${dataDirectory} holds no member's data`);
  }
  const release = disk.lock(dataDirectory);
  if (release === null) {
    throw new MemberError("configuration", `${dataDirectory} is in use by another process`);
  }
  try {
    const { damage } = salvage({ ...disk, list }, dataDirectory);
    return damage.findings.length === 0 && damage.loss === null ? null : damage;
  } finally {
    release();
  }
}

function listIfExists(disk: Disk, directory: string): string[] {
  try {
    return disk.list(directory);
  } catch (error) {
    if ((error as { readonly code?: string }).code === "ENOENT") return [];
    throw error;
  }
}
