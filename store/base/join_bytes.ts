/** PURE. Pieces of bytes made one. A single piece is returned without a copy. */

/**
 * Joins chunks.
 * @param chunks are not modified; the result can be one of them
 * @param size the sum of their lengths, if the caller knows it
 */
export function joinBytes<Buffer extends ArrayBufferLike>(
  chunks: readonly Uint8Array<Buffer>[],
  size: number = chunks.reduce((sum, chunk) => sum + chunk.length, 0),
): Uint8Array<Buffer | ArrayBuffer> {
  if (chunks.length === 1) return chunks[0];
  const out = new Uint8Array(size);
  let at = 0;
  for (const chunk of chunks) {
    out.set(chunk, at);
    at += chunk.length;
  }
  return out;
}
