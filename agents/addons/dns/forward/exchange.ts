/**
 * Sends one query to one server, over UDP or TCP. Each query has its own source port, which an
 * attacker has to guess to forge a response.
 */
import { createSocket } from "node:dgram";
import { number16 } from "../wire/message.ts";
import type { Exchange } from "./forwarder.ts";
import type { ServerAddress } from "./resolv_conf.ts";
import { readMessages, writeMessage } from "./stream.ts";

export const exchange: Exchange = (server, bytes, { transport, timeoutMillis }) =>
  transport === "udp"
    ? overUdp(server, bytes, timeoutMillis)
    : overTcp(server, bytes, timeoutMillis);

/** A closed port is a timeout: Deno's `connect` does not reach the kernel, so ICMP errors are lost. */
function overUdp(
  { address, port }: ServerAddress,
  bytes: Uint8Array,
  timeoutMillis: number,
): Promise<Uint8Array> {
  const socket = createSocket(address.includes(":") ? "udp6" : "udp4");
  return new Promise<Uint8Array>((resolve, reject) => {
    const timer = setTimeout(
      () => reject(new Error("timed out waiting for a response")),
      timeoutMillis,
    );
    const settle = <T>(give: (value: T) => void) => (value: T) => {
      clearTimeout(timer);
      give(value);
    };
    socket.on("error", settle(reject));
    socket.on("message", (message: Uint8Array, from: { address: string; port: number }) => {
      const isFromServer = from.port === port && from.address === address.replace(/%.*$/, "");
      if (isFromServer && message.length > 1 && number16(message, 0) === number16(bytes, 0)) {
        settle(resolve)(new Uint8Array(message));
      }
    });
    socket.send(bytes, port, address, (error: Error | null) => {
      if (error) settle(reject)(error);
    });
  }).finally(() => socket.close());
}

async function overTcp(
  { address, port }: ServerAddress,
  bytes: Uint8Array,
  timeoutMillis: number,
): Promise<Uint8Array> {
  const signal = AbortSignal.timeout(timeoutMillis);
  const connection = await connectWithin({ hostname: address, port }, signal);
  const close = () => {
    try {
      connection.close();
    } catch {
      // Closed by then.
    }
  };
  signal.addEventListener("abort", close);
  try {
    await writeMessage(connection, bytes);
    for await (const message of readMessages(connection)) return message;
    throw new Error("connection closed without a response");
  } finally {
    signal.removeEventListener("abort", close);
    close();
  }
}

/** Errors: rejects after the timeout; a connection that opens later is closed. */
function connectWithin(
  target: { readonly hostname: string; readonly port: number },
  signal: AbortSignal,
): Promise<Deno.TcpConn> {
  return new Promise((resolve, reject) => {
    signal.addEventListener("abort", () => reject(signal.reason), { once: true });
    Deno.connect(target).then((connection) => {
      if (signal.aborted) connection.close();
      else resolve(connection);
    }, reject);
  });
}
