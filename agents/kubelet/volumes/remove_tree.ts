/** Deletes directories without entering a mount point, whose files belong to another volume. */
import { rmdir } from "node:fs/promises";
import { join } from "node:path";
import { isInexact, isTooDeep } from "./inexact_name.ts";
import { parseMounts } from "./mountinfo.ts";

/** Thrown if something is mounted in a directory that is to be removed. */
export class MountedError extends Error {
  override readonly name = "MountedError";
  constructor(readonly path: string) {
    super(`${path} is a mount point and is not removed`);
  }
}

/** Names of the entries of a directory; empty if it does not exist. */
export async function namesIn(directory: string): Promise<string[]> {
  return await Array.fromAsync(Deno.readDir(directory), ({ name }) => name).catch((error) => {
    if (error instanceof Deno.errors.NotFound) return [];
    throw error;
  });
}

/**
 * Removes a file, a link, or a directory with its contents; does nothing if it does not exist.
 * Errors: rejects with MountedError at the first mount point.
 */
export async function removeTree(path: string): Promise<void> {
  // The kernel reports a mount point as busy before it checks whether the directory is empty.
  const outcome = await removeOne(path);
  if (outcome === "removed") return;
  if (!isTooDeep(path)) {
    const names = await namesIn(path);
    for (const name of names) await removeTree(join(path, name));
    if (await removeOne(path) === "removed") return;
    if (!names.some(isInexact)) throw new Error(`${path} is filled while it is removed`);
  }
  const mountinfo = await Deno.readTextFile("/proc/self/mountinfo");
  const [mount] = mountsBelow(await Deno.realPath(path), mountinfo);
  if (mount !== undefined) throw new MountedError(mount);
  await Deno.remove(path, { recursive: true });
}

/** Keeps a directory with entries, a mount point, and a link, which `Deno.remove` would remove. */
export async function removeIfEmpty(directory: string): Promise<void> {
  await rmdir(directory).catch(() => {});
}

/** Removes a file with its draft and its damaged copy. A directory of that name is kept. */
export async function removeStateFile(path: string): Promise<void> {
  for (const one of [`${path}.new`, `${path}.damaged`, path]) {
    const info = await Deno.lstat(one).catch(() => null);
    if (info !== null && !info.isDirectory) await Deno.remove(one);
  }
}

/** PURE. The newest mount first, because it may be in an older one. */
export function mountsBelow(directory: string, mountinfo: string): readonly string[] {
  return parseMounts(mountinfo).map(({ path }) => path)
    .filter((path) => path.startsWith(`${directory}/`)).reverse();
}

async function removeOne(path: string): Promise<"removed" | "full"> {
  try {
    await Deno.remove(path);
    return "removed";
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return "removed";
    const { code } = error as { readonly code?: string };
    if (code === "ENOTEMPTY" || code === "EEXIST") return "full";
    if (error instanceof Deno.errors.Busy || code === "EBUSY") throw new MountedError(path);
    throw error;
  }
}
