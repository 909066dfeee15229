/**
 * Compresses a watch that begins with the state of a resource. Each piece is compressed on its own,
 * so a client can read it immediately and an idle watch holds no compressor. Upstream makes each
 * piece a gzip member; here they are blocks of one member, because `fetch` of Deno reads only the
 * first.
 * Source: apiserver's endpoints/handlers/watch.go (v1.37); RFC 1951 and 1952.
 */
import { constants, crc32, deflateRawSync } from "node:zlib";
import type { ApiRequest, ByteStream } from "../../requests/message.ts";
import { chooseEncoding } from "./accept_encoding.ts";

/** Deflate, without a name or a time. */
const HEADER = Uint8Array.of(0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff);
/** Ends at a byte boundary, and not with a last block. */
const BLOCKS = { level: 1, finishFlush: constants.Z_SYNC_FLUSH };

/** Messages of a WebSocket are never compressed here. */
export function acceptsGzip({ header, upgrade }: ApiRequest): boolean {
  return upgrade === undefined && chooseEncoding(header("accept-encoding"), ["gzip"]) !== null;
}

export function gzipStream(source: ByteStream): ByteStream {
  return {
    close: () => source.close(),
    async *[Symbol.asyncIterator]() {
      let [checksum, size] = [0, 0];
      yield HEADER;
      for await (const piece of source) {
        checksum = crc32(piece, checksum);
        size += piece.length;
        yield deflateRawSync(piece, BLOCKS);
      }
      // An empty last block, and the trailer.
      const end = new DataView(new ArrayBuffer(10));
      end.setUint8(0, 3);
      end.setUint32(2, checksum, true);
      end.setUint32(6, size, true);
      yield new Uint8Array(end.buffer);
    },
  };
}
