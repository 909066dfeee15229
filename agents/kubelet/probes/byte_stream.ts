/** A TCP connection to a container as a stream of bytes. */
import type { ReadBytes } from "./http_response.ts";

export interface ByteStream {
  readonly read: ReadBytes;
  write(bytes: Uint8Array): Promise<void>;
  close(): void;
}

export interface Address {
  readonly hostname: string;
  readonly port: number;
}

const READ_BYTES = 16 * 1024;

/**
 * Errors: rejects with the message of Go's client if there is no connection before the signal
 * fires.
 */
export async function openTcp(address: Address, signal: AbortSignal): Promise<ByteStream> {
  const connection = await Deno.connect({ ...address, signal }).catch((error: Error) => {
    if (signal.aborted) throw dialError(address, "i/o timeout");
    // Such as "Connection refused (os error 111)".
    const reason = error.message.replace(/ \(os error \d+\)$/, "");
    throw dialError(address, `connect: ${reason.charAt(0).toLowerCase()}${reason.slice(1)}`);
  });
  let isClosed = false;
  const close = () => {
    if (!isClosed) connection.close();
    isClosed = true;
  };
  return {
    async read() {
      const buffer = new Uint8Array(READ_BYTES);
      const count = await connection.read(buffer);
      return count === null ? null : buffer.subarray(0, count);
    },
    async write(bytes) {
      for (let at = 0; at < bytes.length;) at += await connection.write(bytes.subarray(at));
    },
    close,
  };
}

export function dialError({ hostname, port }: Address, reason: string): Error {
  const host = hostname.includes(":") ? `[${hostname}]` : hostname;
  return new Error(`dial tcp ${host}:${port}: ${reason}`);
}
