/** Measures the disk usage of files. */
import { join } from "node:path";
import { runProgram } from "../../machine/program.ts";
import { isInexact, isTooDeep } from "../volumes/inexact_name.ts";

/**
 * The block size of stat(2), regardless of the disk's.
 * Source: stat(2).
 */
const BLOCK_BYTES = 512;

/** Disk usage of a file, or of a directory without its mounts; 0 if it does not exist. */
export async function diskUse(path: string): Promise<number> {
  const info = await Deno.lstat(path).catch(() => null);
  return info === null ? 0 : await measure(path, info, info.dev);
}

async function measure(path: string, info: Deno.FileInfo, device: number): Promise<number> {
  if (info.dev !== device) return 0;
  let bytes = (info.blocks ?? 0) * BLOCK_BYTES;
  if (!info.isDirectory) return bytes;
  const entries = await Array.fromAsync(Deno.readDir(path)).catch(() => []);
  if (isTooDeep(path) || entries.some(({ name }) => isInexact(name))) {
    return await measureByProgram(path) ?? bytes;
  }
  for (const { name } of entries) {
    const inner = join(path, name);
    // Containers remove files meanwhile.
    const innerInfo = await Deno.lstat(inner).catch(() => null);
    if (innerInfo !== null) bytes += await measure(inner, innerInfo, device);
  }
  return bytes;
}

/** @returns null if du(1) fails, as it does where files are removed meanwhile */
async function measureByProgram(path: string): Promise<number | null> {
  const { stdout } = await runProgram(["du", "-skx", path]);
  const kibibytes = parseInt(stdout);
  return Number.isNaN(kibibytes) ? null : kibibytes * 1024;
}
