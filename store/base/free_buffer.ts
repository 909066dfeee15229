/** Frees large buffers without waiting for a collection. */

/** Smaller buffers are left to V8. */
export const FREED_BYTES = 8 * 1024;

/**
 * Frees a large buffer that has no other use. V8 would do so much later, and until then each new
 * buffer costs new pages of the kernel. Its views become empty, and copying from one throws, so a
 * mistake can't show the memory's next content.
 */
export function free(bytes: Uint8Array): void {
  const buffer = bytes.buffer as ArrayBuffer;
  if (bytes.length >= FREED_BYTES && bytes.length === buffer.byteLength) buffer.transfer(0);
}
