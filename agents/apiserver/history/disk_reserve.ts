/** The space of its disk that the history leaves free, because the store needs it more. */
import { statfs } from "node:fs/promises";

const MAX_RESERVE_BYTES = 512 * 1024 * 1024;

export interface DiskSpace {
  readonly freeBytes: number;
  readonly totalBytes: number;
}

/** @returns null if the directory does not exist, or its file system reports no size */
export async function readDiskSpace(directory: string): Promise<DiskSpace | null> {
  const found = await statfs(directory).catch(() => null);
  if (!found?.blocks) return null;
  return { freeBytes: found.bavail * found.bsize, totalBytes: found.blocks * found.bsize };
}

export function reserveOf({ totalBytes }: DiskSpace): number {
  return Math.min(MAX_RESERVE_BYTES, totalBytes / 4);
}
