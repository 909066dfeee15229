/**
 * Links the files that a cluster was started with, so that snapshots include their current
 * contents.
 */
import { join, resolve } from "node:path";

const DIRECTORY = "config";

/** @param files paths by the name of each file in a snapshot */
export async function linkConfiguration(
  dataDir: string,
  files: ReadonlyMap<string, string>,
): Promise<void> {
  const directory = join(dataDir, DIRECTORY);
  for (const [name, path] of files) {
    const [link, target] = [join(directory, name), resolve(path)];
    // Files of a restored snapshot are in this directory, and flags can refer to them.
    if (link === target || target.startsWith(`${resolve(directory)}/`)) continue;
    const isThere = await Deno.stat(target).then(() => true, () => false);
    if (!isThere) continue;
    await Deno.mkdir(directory, { recursive: true, mode: 0o700 });
    await Deno.remove(link, { recursive: true }).catch(() => {});
    await Deno.symlink(target, link);
  }
}
