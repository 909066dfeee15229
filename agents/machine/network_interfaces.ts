/** The machine's network interfaces, from the output of `ip -json address`. */
import { type Block, contains, parseAddress, parseBlock } from "../api/ip.ts";

/** An Ethernet-like interface: one that can announce addresses to its neighbours. */
export interface Interface {
  readonly name: string;
  readonly index: number;
  /** MAC address: `02:00:00:00:00:01`. */
  readonly hardwareAddress: string;
  /** MTU in bytes. */
  readonly mtu: number;
  /** Its addresses, each with the prefix length of its subnet. */
  readonly blocks: readonly Block[];
}

interface ShownInterface {
  readonly ifindex?: number;
  readonly ifname?: string;
  readonly link_type?: string;
  readonly address?: string;
  readonly mtu?: number;
  readonly addr_info?: readonly {
    readonly local?: string;
    readonly prefixlen?: number;
    readonly scope?: string;
  }[];
}

/** Omits interfaces that are not Ethernet-like. */
export function parseInterfaces(text: string): readonly Interface[] {
  const all: readonly ShownInterface[] = JSON.parse(text || "[]");
  return all.filter(({ link_type }) => link_type === "ether").map((one) => ({
    name: one.ifname ?? "",
    index: one.ifindex ?? 0,
    hardwareAddress: one.address ?? "",
    mtu: one.mtu ?? 1500,
    blocks: (one.addr_info ?? []).flatMap(({ local, prefixlen }) =>
      parseBlock(`${local}/${prefixlen}`) ?? []
    ),
  }));
}

/** Addresses of all interfaces at which other machines can reach this one. */
export function parseAddresses(text: string): readonly string[] {
  const all: readonly ShownInterface[] = JSON.parse(text || "[]");
  return all.flatMap(({ addr_info = [] }) => addr_info)
    .flatMap(({ local, scope }) => scope === "global" && local !== undefined ? [local] : []);
}

/** The interface whose subnet contains an address: only its neighbours resolve the address. */
export function interfaceFor(
  address: string,
  interfaces: readonly Interface[],
): Interface | null {
  const parsed = parseAddress(address);
  if (parsed === null) return null;
  // A block with one address has no neighbours.
  const isNear = (block: Block) => !isSingle(block) && contains(block, parsed);
  return interfaces.find(({ blocks }) => blocks.some(isNear)) ?? null;
}

/** The interface that has this address. */
export function interfaceWith(
  address: string,
  interfaces: readonly Interface[],
): Interface | null {
  const parsed = parseAddress(address);
  return interfaces.find(({ blocks }) =>
    blocks.some(({ bits, family }) => bits === parsed?.bits && family === parsed.family)
  ) ?? null;
}

function isSingle({ family, prefixLength }: Block): boolean {
  return prefixLength === (family === 4 ? 32 : 128);
}
