/** Counts the inodes of files. */
import { runProgram } from "../../machine/program.ts";

/**
 * Inodes of a file, or of a directory without its mounts; 0 if it does not exist.
 * Errors: rejects if this machine has no du(1).
 */
export async function inodeUse(path: string): Promise<number> {
  const info = await Deno.lstat(path).catch(() => null);
  if (!info?.isDirectory) return info === null ? 0 : 1;
  const { stdout } = await runProgram(["du", "-sx", "--inodes", "--", path]);
  return parseInt(stdout) || 1;
}
