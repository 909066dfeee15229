/**
 * Mounts a `subPath`. Containers can replace any part of the path with a link at any time, so it is
 * opened component by component, and the open file is mounted at a place that containers can't
 * reach.
 * Source: pkg/volume/util/subpath/subpath_linux.go (v1.36).
 */
import { chmodSync, closeSync, constants, fstatSync, mkdirSync, openSync } from "node:fs";
import { dirname, join, normalize, relative } from "node:path";
import { mustRun } from "../../machine/program.ts";
import { namesIn, removeTree } from "./remove_tree.ts";

/** Source: open(2). Neither reads nor writes, so that pipes and sockets don't wait. */
const O_PATH = 0o10000000;

/**
 * Mounts a subPath; a missing one is created as a directory with the volume's permissions.
 * @param target mount point; an existing mount there is removed first
 * Errors: rejects if the subPath is outside of the volume, by `..` or by links.
 */
export async function mountPart(
  volumePath: string,
  subPath: string,
  target: string,
): Promise<void> {
  await unmountPart(target);
  const base = await Deno.realPath(volumePath);
  const part = openPart(base, await namesOfPart(base, subPath));
  try {
    await Deno.mkdir(dirname(target), { recursive: true, mode: 0o750 });
    if (fstatSync(part).isDirectory()) await Deno.mkdir(target, { recursive: true });
    else await Deno.writeFile(target, new Uint8Array());
    const open = `/proc/${Deno.pid}/fd/${part}`;
    await mustRun(["mount", "--no-canonicalize", "--bind", open, target]);
  } finally {
    closeSync(part);
  }
}

/** Unmounts all parts of volumes that a pod's containers had. */
export async function unmountParts(podDirectory: string): Promise<void> {
  const all = partsDirectory(podDirectory);
  for (const volume of await namesIn(all)) {
    for (const container of await namesIn(join(all, volume))) {
      const parts = join(all, volume, container);
      for (const part of await namesIn(parts)) await unmountPart(join(parts, part));
    }
  }
  await removeTree(all);
}

export function partsDirectory(podDirectory: string): string {
  return join(podDirectory, "volume-subpaths");
}

async function unmountPart(target: string): Promise<void> {
  if (await Deno.lstat(target).then(() => false, () => true)) return;
  // Without a mount there is nothing to revert; a remaining mount prevents the removal.
  await mustRun(["umount", target]).catch(() => {});
  await removeTree(target);
}

/** The way from the volume to its part, free of links at this moment. */
export async function namesOfPart(base: string, subPath: string): Promise<string[]> {
  const outside = () => new Error(`subPath ${subPath} leaves its volume`);
  const isInside = (path: string) => path === base || path.startsWith(`${base}/`);
  let present = normalize(join(base, subPath));
  if (!isInside(present)) throw outside();
  const missing: string[] = [];
  for (;;) {
    const real = await Deno.realPath(present).catch((error) => {
      if (error instanceof Deno.errors.NotFound) return null;
      throw error;
    });
    if (real !== null) {
      if (!isInside(real)) throw outside();
      return [...relative(base, real).split("/"), ...missing].filter((name) => name !== "");
    }
    missing.unshift(present.slice(dirname(present).length + 1));
    present = dirname(present);
  }
}

/**
 * @returns a file descriptor of the path. Errors: throws at a link, whose target may be anywhere.
 */
export function openPart(base: string, names: readonly string[]): number {
  let current = openPath(base);
  const mode = fstatSync(current).mode & 0o7777;
  for (const name of names) {
    try {
      const next = openOrMake(`/proc/self/fd/${current}/${name}`, mode);
      closeSync(current);
      current = next;
      if (fstatSync(next).isSymbolicLink()) {
        throw new Error(
          `subPath ${names.join("/")}: ${name} has become a link, or links to nothing`,
        );
      }
    } catch (error) {
      closeSync(current);
      throw error;
    }
  }
  return current;
}

/** @returns a descriptor of a file, a directory, or a link itself */
export function openPath(path: string): number {
  return openSync(path, O_PATH | constants.O_NOFOLLOW);
}

function openOrMake(path: string, mode: number): number {
  try {
    return openPath(path);
  } catch (error) {
    if ((error as { readonly code?: string }).code !== "ENOENT") throw error;
  }
  mkdirSync(path);
  const made = openPath(path);
  // Uses the open file: the path can refer to another one by now.
  if (!fstatSync(made).isSymbolicLink()) chmodSync(`/proc/self/fd/${made}`, mode);
  return made;
}
