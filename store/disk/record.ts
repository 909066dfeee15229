/**
 * Framing of the write-ahead log and of snapshot files, both checked with CRC32C. One frame is one
 * durable batch. A torn write differs from damage by the zeros that a preallocated file still has
 * in the sectors that were not written.
 * Source: Alagappan et al., "Protocol-Aware Recovery" (FAST '18).
 */
import { crc32c } from "../crc32c.ts";

/** Bytes before a payload: magic, length, sequence, payload CRC, header CRC. */
export const FRAME_HEADER_BYTES = 24;
/** Frames start at multiples of this. */
export const FRAME_ALIGNMENT = 8;
/** Disks write this much in one piece or not at all. */
export const SECTOR_BYTES = 512;
/** "BLSR" read as a little-endian word. */
const MAGIC = 0x52534c42;

/**
 * Seals the frame at `start`, whose payload already follows the space for the header.
 * @param view over the whole buffer
 * @param start offset of the header, a multiple of FRAME_ALIGNMENT
 * @param payloadEnd one past the payload's last byte
 * @param seal sequence of the frame within its file, and the file's salt
 * @returns where the next frame starts; the padding before it is set to zero
 */
export function sealFrame(
  view: DataView,
  start: number,
  payloadEnd: number,
  seal: { readonly sequence: number; readonly salt: number },
): number {
  const bytes = new Uint8Array(view.buffer, view.byteOffset, view.byteLength);
  const payloadStart = start + FRAME_HEADER_BYTES;
  view.setUint32(start, MAGIC, true);
  view.setUint32(start + 4, payloadEnd - payloadStart, true);
  writeSafeInteger(view, start + 8, seal.sequence);
  view.setUint32(start + 16, crc32c(bytes, payloadStart, payloadEnd, seal.salt), true);
  view.setUint32(start + 20, crc32c(bytes, start, start + 20, seal.salt), true);
  const next = alignFrame(payloadEnd);
  bytes.fill(0, payloadEnd, next);
  return next;
}

/** The result of reading at an offset where a frame is expected. */
export type FrameRead =
  | {
    readonly kind: "frame";
    readonly sequence: number;
    readonly payloadStart: number;
    readonly payloadEnd: number;
    readonly next: number;
  }
  /** Zeros, or the end of the file: nothing was ever written here. */
  | { readonly kind: "empty" }
  /**
   * A torn write: one of its sectors didn't reach the disk. `end`: where it would end, if that is
   * beyond the file.
   */
  | { readonly kind: "torn"; readonly end?: number }
  | { readonly kind: "damaged"; readonly detail: string };

/**
 * Reads the frame at `offset` without copying.
 * @param bytes the whole file
 * @param offset a multiple of FRAME_ALIGNMENT
 * @param expect the sequence this frame must carry, and the file's salt
 * @returns the frame, or why there is none
 */
export function readFrame(
  bytes: Uint8Array,
  offset: number,
  expect: { readonly sequence: number; readonly salt: number },
): FrameRead {
  const headerEnd = offset + FRAME_HEADER_BYTES;
  if (isZero(bytes, offset, Math.min(headerEnd, bytes.length))) return { kind: "empty" };
  if (headerEnd > bytes.length) return { kind: "torn", end: headerEnd };
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const headerCrc = crc32c(bytes, offset, offset + 20, expect.salt);
  if (view.getUint32(offset, true) !== MAGIC || view.getUint32(offset + 20, true) !== headerCrc) {
    return hasZeroSector(bytes, offset, headerEnd)
      ? { kind: "torn" }
      : { kind: "damaged", detail: "the frame header fails its checksum" };
  }
  const payloadEnd = headerEnd + view.getUint32(offset + 4, true);
  if (payloadEnd > bytes.length) return { kind: "torn", end: payloadEnd };
  const crc = crc32c(bytes, headerEnd, payloadEnd, expect.salt);
  if (crc !== view.getUint32(offset + 16, true)) {
    return hasZeroSector(bytes, offset, payloadEnd)
      ? { kind: "torn" }
      : { kind: "damaged", detail: "the frame payload fails its checksum" };
  }
  const sequence = readSafeInteger(view, offset + 8);
  if (sequence !== expect.sequence) {
    return { kind: "damaged", detail: `frame ${sequence} where ${expect.sequence} belongs` };
  }
  return {
    kind: "frame",
    sequence,
    payloadStart: headerEnd,
    payloadEnd,
    next: alignFrame(payloadEnd),
  };
}

/**
 * Searches for a whole frame after a broken one. One batch is synced before the next is written, so
 * a whole later frame proves that the broken one had been durable: damage, not a torn write.
 * @returns the offset of the first whole frame from `from` on, or -1
 */
export function findLaterFrame(
  bytes: Uint8Array,
  from: number,
  expect: { readonly afterSequence: number; readonly salt: number },
): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const last = bytes.length - FRAME_HEADER_BYTES;
  for (let offset = alignFrame(from); offset <= last; offset += FRAME_ALIGNMENT) {
    if (view.getUint32(offset, true) !== MAGIC) continue;
    const sequence = readSafeInteger(view, offset + 8);
    if (sequence <= expect.afterSequence) continue;
    if (readFrame(bytes, offset, { sequence, salt: expect.salt }).kind === "frame") return offset;
  }
  return -1;
}

/** @returns `offset` rounded up to a frame boundary */
export function alignFrame(offset: number): number {
  return Math.ceil(offset / FRAME_ALIGNMENT) * FRAME_ALIGNMENT;
}

/** Writes an integer in `[0, 2^53)` as eight little-endian bytes. */
export function writeSafeInteger(view: DataView, offset: number, value: number): void {
  view.setUint32(offset, value >>> 0, true);
  view.setUint32(offset + 4, Math.floor(value / 0x100000000), true);
}

/** The inverse of `writeSafeInteger`. */
export function readSafeInteger(view: DataView, offset: number): number {
  return view.getUint32(offset + 4, true) * 0x100000000 + view.getUint32(offset, true);
}

/** True if some sector's share of `[from, to)` holds nothing but zeros. */
function hasZeroSector(bytes: Uint8Array, from: number, to: number): boolean {
  for (let start = from; start < to;) {
    const sectorEnd = (Math.floor(start / SECTOR_BYTES) + 1) * SECTOR_BYTES;
    const end = Math.min(sectorEnd, to);
    if (isZero(bytes, start, end)) return true;
    start = end;
  }
  return false;
}

function isZero(bytes: Uint8Array, from: number, to: number): boolean {
  for (let at = from; at < to; at++) if (bytes[at] !== 0) return false;
  return true;
}
