/**
 * Length-prefixed DNS messages on a stream.
 * Source: RFC 7766.
 */
import { put16 } from "../wire/message.ts";

const CHUNK_BYTES = 4_096;

/** Ends with the stream. Errors: rejects as reading does. */
export async function* readMessages(
  stream: { read(into: Uint8Array): Promise<number | null> },
): AsyncGenerator<Uint8Array> {
  let bytes = new Uint8Array(CHUNK_BYTES);
  let size = 0;
  while (true) {
    while (size >= 2) {
      const end = 2 + (bytes[0] << 8 | bytes[1]);
      if (size < end) break;
      yield bytes.slice(2, end);
      bytes.copyWithin(0, end, size);
      size -= end;
    }
    if (size === bytes.length) {
      const larger = new Uint8Array(bytes.length * 2);
      larger.set(bytes);
      bytes = larger;
    }
    const count = await stream.read(bytes.subarray(size));
    if (count === null) return;
    size += count;
  }
}

export async function writeMessage(
  stream: { write(bytes: Uint8Array): Promise<number> },
  message: Uint8Array,
): Promise<void> {
  const bytes = new Uint8Array(2 + message.length);
  put16(bytes, 0, message.length);
  bytes.set(message, 2);
  for (let at = 0; at < bytes.length;) at += await stream.write(bytes.subarray(at));
}
