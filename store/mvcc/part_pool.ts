/**
 * Buffers for the parts of long lists, reused after they are sent. New ones cost page faults, and
 * V8 starts a major garbage collection for every few lists because of them. The collector can free
 * the unused ones, so an idle member holds none.
 */
import { ProtoWriter } from "../base/protobuf.ts";

/** A part is complete at this size. */
export const PART_BYTES = 512 * 1024;
/** The last keys of a part go beyond `PART_BYTES`. */
const BUFFER_BYTES = PART_BYTES + PART_BYTES / 8;
const MAX_UNUSED = 32;

const unused: WeakRef<ArrayBufferLike>[] = [];

/** @returns an empty writer for one part */
export function takePart(): ProtoWriter {
  const writer = new ProtoWriter(0);
  let buffer: ArrayBufferLike | undefined;
  while (buffer === undefined && unused.length > 0) buffer = unused.pop()!.deref();
  writer.bytes = new Uint8Array(buffer ?? new ArrayBuffer(BUFFER_BYTES));
  return writer;
}

/** @returns the bytes of a list's last part; a short one does not hold its buffer while it waits */
export function finishLastPart(writer: ProtoWriter): Uint8Array {
  if (writer.length > PART_BYTES / 8) return writer.view();
  const copy = writer.finish();
  releaseParts([writer.bytes]);
  return copy;
}

/** @param parts that are not read any more; those of other origin are ignored */
export function releaseParts(parts: readonly Uint8Array[]): void {
  for (const { buffer } of parts) {
    if (buffer.byteLength !== BUFFER_BYTES || unused.length === MAX_UNUSED) continue;
    unused.push(new WeakRef(buffer));
  }
}
