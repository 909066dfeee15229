/** Creates and lists trees of files, for tests of what a removal leaves. */
import { dirname, join } from "node:path";

/** Each file contains its own relative path. */
export async function writeTree(directory: string, paths: readonly string[]): Promise<void> {
  for (const path of paths) {
    await Deno.mkdir(dirname(join(directory, path)), { recursive: true });
    await Deno.writeTextFile(join(directory, path), path);
  }
}

/** Sorted relative paths of everything but directories. Links are not followed. */
export async function listTree(directory: string, prefix = ""): Promise<string[]> {
  const paths: string[] = [];
  for await (const { isDirectory, name } of Deno.readDir(join(directory, prefix))) {
    const path = join(prefix, name);
    paths.push(...isDirectory ? await listTree(directory, path) : [path]);
  }
  return paths.sort();
}
