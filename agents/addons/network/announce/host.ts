/**
 * Adds and removes the announcer's addresses on the machine's interfaces. Their lifetime is a few
 * seconds, so the kernel removes them after a crash and no two nodes have the same one.
 */
import { type Interface, parseInterfaces } from "../../../machine/network_interfaces.ts";
import { runProgram } from "../../../machine/program.ts";
import type { Placement } from "./plan_announcements.ts";
import {
  type Claim,
  claimOf,
  neighbourFrames,
  PROTOCOLS,
  questionFrame,
} from "./neighbour_frames.ts";
import { openPackets } from "./packet_socket.ts";

/** Time for responses of neighbours. */
const TIMEOUT_MILLIS = 300;

export interface AddressHost {
  interfaces(): Promise<readonly Interface[]>;
  /**
   * Adds addresses, or extends their lifetime.
   * Errors: rejects with the error of `ip`.
   */
  hold(placements: readonly Placement[], seconds: number): Promise<void>;
  /** Removes addresses; missing ones are no error. */
  drop(placements: readonly Placement[]): Promise<void>;
  /**
   * Announces the addresses to all neighbours.
   * Errors: throws if Deno has no permission to call the C library; then neighbours resolve them
   * later, some after minutes.
   */
  announce(placements: readonly Placement[]): void;
  /**
   * Probes whether another machine has the addresses.
   * @returns those that another machine has
   * Errors: rejects if Deno has no permission to call the C library.
   */
  rivals(placements: readonly Placement[]): Promise<ReadonlySet<string>>;
}

/** @param namespace network namespace of `ip netns`; null = this process's */
export function addressHost(namespace: string | null = null): AddressHost {
  const runIp = ipRunner(namespace);
  const interfaces = async () => parseInterfaces(await runIp(["-json", "address", "show", "up"]));
  return {
    interfaces,
    async hold(placements, seconds) {
      await runIp(
        ["-batch", "-"],
        placements.map((one) => {
          // Deprecated (lifetime 0), so that the machine's own connections keep their source
          // address.
          const times = `valid_lft ${seconds} preferred_lft 0`;
          return `address replace ${blockOf(one)} dev ${one.on.name} ${times}${
            one.address.includes(":") ? " nodad" : ""
          }`;
        }),
      );
    },
    async drop(placements) {
      await runIp(
        ["-force", "-batch", "-"],
        placements.map((one) => `address del ${blockOf(one)} dev ${one.on.name}`),
      ).catch(() => {});
    },
    announce(placements) {
      const socket = openPackets(0, namespace);
      try {
        for (const { address, on } of placements) {
          for (const frame of neighbourFrames(address, on.hardwareAddress)) {
            socket.send(on.index, frame);
          }
        }
      } finally {
        socket.close();
      }
    },
    async rivals(placements) {
      const claims = await queryNeighbours(placements, namespace);
      // A machine with two interfaces on one link responds to itself.
      const own = new Set((await interfaces()).map(({ hardwareAddress }) => hardwareAddress));
      const others = claims.filter(({ hardwareAddress }) => !own.has(hardwareAddress));
      return new Set(others.map(({ address }) => address));
    },
  };
}

/** @returns the claims of neighbours that arrived in this time */
async function queryNeighbours(
  placements: readonly Placement[],
  namespace: string | null,
): Promise<readonly Claim[]> {
  const sockets = Object.values(PROTOCOLS).map((protocol) => openPackets(protocol, namespace));
  try {
    for (const { address, on } of placements) {
      sockets[0].send(on.index, questionFrame(address, on.hardwareAddress));
    }
    await new Promise((resolve) => setTimeout(resolve, TIMEOUT_MILLIS));
    return sockets.flatMap((socket) => socket.received()).flatMap((frame) => claimOf(frame) ?? []);
  } finally {
    for (const socket of sockets) socket.close();
  }
}

function blockOf({ address }: Placement): string {
  return `${address}/${address.includes(":") ? 128 : 32}`;
}

type RunIp = (args: readonly string[], lines?: readonly string[]) => Promise<string>;

function ipRunner(namespace: string | null): RunIp {
  const start = namespace === null ? ["ip"] : ["ip", "-n", namespace];
  return async (args, lines = []) => {
    const text = lines.map((line) => `${line}\n`).join("");
    const { success, stdout, stderr } = await runProgram([...start, ...args], text);
    if (!success) throw new Error(`ip can't change addresses: ${stderr}`);
    return stdout;
  };
}
