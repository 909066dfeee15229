/**
 * A note beside the log: whether every write leaves zeros ahead of it. If so, a log that ends
 * inside a write was truncated, as by an interrupted copy; otherwise the disk may have been full.
 */
import type { Disk } from "../interfaces.ts";
import { isDiskFull } from "./disk_full.ts";

const NAME = "zeros";
/** Has a fixed length, so that it can be rewritten on a full disk. */
const BYTES = 40;

export interface ZerosState {
  /** Number of the first segment that it applies to. */
  readonly segment: number;
  /** Size up to which a segment is preallocated. */
  readonly segmentBytes: number;
  readonly areKept: boolean;
}

export function zerosNotePath(directory: string): string {
  return `${directory}/${NAME}`;
}

/** @returns null for a log without a note, as earlier releases leave it */
export function readZerosNote(disk: Disk, directory: string): ZerosState | null {
  if (!disk.list(directory).includes(NAME)) return null;
  const file = disk.open(zerosNotePath(directory), { create: false });
  try {
    const bytes = new Uint8Array(BYTES);
    const text = new TextDecoder().decode(bytes.subarray(0, file.readAt(0, bytes)));
    const match = /^([0-9a-f]{16}) ([0-9a-f]{1,13}) (kept|none)\n/.exec(text);
    if (match === null) return null;
    const [segment, segmentBytes] = [match[1], match[2]].map((text) => Number.parseInt(text, 16));
    return { segment, segmentBytes, areKept: match[3] === "kept" };
  } finally {
    file.close();
  }
}

/** Errors: rejects with Deno's error, except on a full disk, which leaves the note unchanged. */
export async function writeZerosNote(
  disk: Disk,
  directory: string,
  { areKept, segment, segmentBytes }: ZerosState,
): Promise<void> {
  const number = segment.toString(16).padStart(16, "0");
  const state = areKept ? "kept" : "none";
  const text = `${number} ${segmentBytes.toString(16)} ${state}\n`.padEnd(BYTES);
  try {
    const file = disk.open(zerosNotePath(directory), { create: true });
    try {
      file.writeAt(0, new TextEncoder().encode(text));
      await file.sync();
    } finally {
      file.close();
    }
    await disk.syncDirectory(directory);
  } catch (error) {
    if (!isDiskFull(error)) throw error;
  }
}
