/**
 * Applies a pod's `fsGroup` to a volume.
 * Source: pkg/volume/volume_linux.go (v1.36).
 */
import { closeSync, fstatSync } from "node:fs";
import { join } from "node:path";
import type { Pod } from "../../api/types.ts";
import { mustRun } from "../../machine/program.ts";
import { isInexact } from "./inexact_name.ts";
import { namesIn } from "./remove_tree.ts";
import { openPath } from "./sub_path.ts";

const READ = 0o440;
const READ_AND_WRITE = 0o660;
/** For a directory: read permission implies access, and new files inherit the group. */
const DIRECTORY = 0o2110;

interface Use {
  readonly isReadOnly: boolean;
}

/** Changes the group of a volume to the pod's fsGroup, according to its `fsGroupChangePolicy`. */
export async function giveToPod(path: string, { spec }: Pod, use: Use): Promise<void> {
  const { fsGroup, fsGroupChangePolicy } = spec.securityContext ?? {};
  if (fsGroup === undefined) return;
  const isEnough = fsGroupChangePolicy === "OnRootMismatch";
  if (isEnough && isGiven(await Deno.stat(path), fsGroup, use)) return;
  await giveToGroup(path, fsGroup, use);
}

/**
 * True if a volume's root directory already has the group and permissions that `giveToGroup` sets.
 */
export function isGiven(
  { gid, isDirectory, mode }: Pick<Deno.FileInfo, "gid" | "isDirectory" | "mode">,
  group: number,
  { isReadOnly }: Use,
): boolean {
  const bits = DIRECTORY | (isReadOnly ? READ : READ_AND_WRITE);
  return isDirectory && gid === group && ((mode ?? 0) & bits) === bits;
}

/**
 * Targets of links are not changed, even if a container of another pod replaces a file by a link
 * meanwhile: each file is opened first, and then addressed by its descriptor.
 * @param group by ID
 */
export async function giveToGroup(path: string, group: number, use: Use): Promise<void> {
  const descriptor = openPath(path);
  try {
    const info = fstatSync(descriptor);
    if (info.isSymbolicLink()) return;
    const open = `/proc/${Deno.pid}/fd/${descriptor}`;
    if (info.isDirectory()) await giveEntries(open, group, use);
    await Deno.chown(open, null, group);
    const bits = (use.isReadOnly ? READ : READ_AND_WRITE) | (info.isDirectory() ? DIRECTORY : 0);
    await Deno.chmod(open, info.mode & 0o7777 | bits);
  } finally {
    closeSync(descriptor);
  }
}

async function giveEntries(directory: string, group: number, use: Use): Promise<void> {
  const names = await namesIn(directory);
  if (names.some(isInexact)) return await giveAllToGroup(`${directory}/.`, group, use);
  for (const name of names) {
    await giveToGroup(join(directory, name), group, use).catch((error) => {
      // Another pod has removed it.
      if (error.code !== "ENOENT") throw error;
    });
  }
}

/** The same for everything in a directory, by find(1). */
async function giveAllToGroup(path: string, group: number, { isReadOnly }: Use): Promise<void> {
  const forEach = (...command: readonly string[]) => ["-exec", ...command, "{}", "+"];
  await mustRun([
    ...["find", path, "!", "-type", "l"],
    ...forEach("chgrp", "--no-dereference", String(group)),
    ...forEach("chmod", isReadOnly ? "ug+r" : "ug+rw"),
    ...["-type", "d", ...forEach("chmod", "ug+x,g+s")],
  ]);
}
