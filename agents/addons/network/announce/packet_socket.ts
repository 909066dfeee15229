/** A raw Ethernet socket, through the C library, because Deno has none. */
import {
  inNamespace,
  NAMESPACE_FUNCTIONS,
  namespaceFile,
} from "../../../machine/netlink/namespace.ts";

const AF_PACKET = 17;
const SOCK_RAW_CLOSED_IN_CHILDREN = 3 | 0x80000;
const MSG_DONTWAIT = 0x40;
/** Size of the C library's sockaddr_ll. */
const LINK_ADDRESS_BYTES = 20;
const LONGEST_FRAME_BYTES = 65_536;

const FUNCTIONS = {
  socket: { parameters: ["i32", "i32", "i32"], result: "i32" },
  sendto: { parameters: ["i32", "buffer", "usize", "i32", "buffer", "u32"], result: "isize" },
  recv: { parameters: ["i32", "buffer", "usize", "i32"], result: "isize" },
  ...NAMESPACE_FUNCTIONS,
} as const;

export interface PacketSocket {
  /**
   * @param index of the interface.
   * Errors: throws if the kernel rejects the frame.
   */
  send(index: number, frame: Uint8Array<ArrayBuffer>): void;
  /** @returns frames that arrived since the last call, on any interface */
  received(): readonly Uint8Array[];
  close(): void;
}

/**
 * @param protocol EtherType of the frames to receive; 0 = none
 * @param namespace network namespace of `ip netns`; null = this process's
 * Errors: throws without permission to call the C library or to send frames.
 */
export function openPackets(protocol: number, namespace: string | null): PacketSocket {
  const library = Deno.dlopen("libc.so.6", FUNCTIONS);
  const { symbols } = library;
  // In network byte order.
  const type = (protocol >> 8) | ((protocol & 255) << 8);
  const socket = inNamespace(
    symbols,
    namespaceFile(namespace),
    () => symbols.socket(AF_PACKET, SOCK_RAW_CLOSED_IN_CHILDREN, type),
  );
  if (socket < 0) {
    library.close();
    throw new Error("this process can't send Ethernet frames: it lacks the capability NET_RAW");
  }
  return {
    send(index, frame) {
      const to = new Uint8Array(LINK_ADDRESS_BYTES);
      const view = new DataView(to.buffer);
      view.setUint16(0, AF_PACKET, true);
      view.setInt32(4, index, true);
      const sent = symbols.sendto(socket, frame, BigInt(frame.length), 0, to, to.length);
      if (Number(sent) !== frame.length) {
        throw new Error(`the kernel rejected a frame for interface ${index}`);
      }
    },
    received() {
      const frames: Uint8Array[] = [];
      const buffer = new Uint8Array(LONGEST_FRAME_BYTES);
      for (;;) {
        const length = Number(symbols.recv(socket, buffer, BigInt(buffer.length), MSG_DONTWAIT));
        if (length <= 0) return frames;
        frames.push(buffer.slice(0, length));
      }
    },
    close() {
      symbols.close(socket);
      library.close();
    },
  };
}
