/**
 * Compresses a watch that begins with the state of a resource. Each piece is a gzip member of its
 * own, so a client can read it immediately and an idle watch holds no compressor.
 * Source: apiserver's endpoints/handlers/watch.go (v1.37).
 */
import { promisify } from "node:util";
import { gzip, gzipSync } from "node:zlib";
import type { ApiRequest, ByteStream } from "../../requests/message.ts";

const FASTEST = { level: 1 };
/** Longer pieces are compressed in another thread. */
const SYNC_BYTES = 32 * 1024;
const gzipAsync = promisify(gzip);

/** Messages of a WebSocket are never compressed here. */
export function acceptsGzip({ header, upgrade }: ApiRequest): boolean {
  return upgrade === undefined &&
    /(?:^|,)\s*gzip\s*(?:,|$|;\s*q=(?:1|0\.0*[1-9]))/i.test(header("accept-encoding") ?? "");
}

export function gzipStream(source: ByteStream): ByteStream {
  return {
    close: () => source.close(),
    async *[Symbol.asyncIterator]() {
      let isEmpty = true;
      for await (const piece of source) {
        isEmpty = false;
        yield piece.length > SYNC_BYTES
          ? await gzipAsync(piece, FASTEST)
          : gzipSync(piece, FASTEST);
      }
      // An empty body is not valid gzip.
      if (isEmpty) yield gzipSync(new Uint8Array(0));
    },
  };
}
