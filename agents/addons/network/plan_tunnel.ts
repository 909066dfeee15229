/**
 * PURE. The VXLAN tunnel (RFC 7348) between nodes. Every node computes the addresses of all tunnel
 * endpoints from the list of nodes, so that nothing is learnt or exchanged.
 */
import { isSimulated } from "../../api/diagnose.ts";
import { addressesOf } from "../../api/kinds/core/node_addresses.ts";
import { parseAddress } from "../../api/ip.ts";
import { fnv1a } from "../../api/text/fnv.ts";
import type { Node } from "../../api/types.ts";
import { type Interface, interfaceWith } from "../../machine/network_interfaces.ts";
import { gatewaysOf, usesTunnel } from "./node_facts.ts";

export const TUNNEL = "balsa-vxlan";
export const TUNNEL_ID = 1;
/** Headers of the outer packet and the inner frame, bytes. */
const OVERHEAD = { 4: 50, 6: 70 } as const;
const USUAL_MTU = 1500;

export interface TunnelPeer {
  /** Of the node, in the outer packets. */
  readonly address: string;
  readonly hardwareAddress: string;
  /** Of its end inside the tunnel: the first address of each range of its pods. */
  readonly gateways: readonly string[];
}

export interface Tunnel extends TunnelPeer {
  readonly mtu: number;
  readonly peers: readonly TunnelPeer[];
}

/**
 * Decides whether a node exchanges pods' packets with neighbours through the tunnel. Clouds such as
 * AWS drop packets between machines of one subnet that have other addresses than the machines' own.
 * But where nodes exchange them without the tunnel already, they pass, and a firewall may block the
 * tunnel's port.
 * @param wanted "auto" = as the other nodes do
 */
export function choosesTunnel(
  nodes: readonly Node[],
  ownName: string,
  wanted: "auto" | "vxlan" | "direct",
): boolean {
  if (wanted !== "auto") return wanted === "vxlan";
  const isOwn = ({ metadata }: Node) => metadata.name === ownName;
  return nodes.some((node) => isOwn(node) && usesTunnel(node)) ||
    nodes.every((node) => isOwn(node) || isSimulated(node) || usesTunnel(node));
}

/** @param ranges of the node's pods, in their canonical form */
export function tunnelEnd(
  node: Node,
  ranges: readonly string[],
  family: 4 | 6,
): TunnelPeer | null {
  const address = addressesOf(node).find((one) => parseAddress(one)?.family === family);
  if (address === undefined) return null;
  return {
    address,
    hardwareAddress: hardwareAddressOf(node),
    gateways: gatewaysOf(ranges),
  };
}

/** Of outer packets: IPv4 if this node has it. */
export function outerFamily(own: Node): 4 | 6 {
  return addressesOf(own).some((one) => parseAddress(one)?.family === 4) ? 4 : 6;
}

/** Largest packet inside the tunnel, for the MTU of the interface below it. */
export function tunnelMtu({ address }: TunnelPeer, interfaces: readonly Interface[]): number {
  return linkMtu(address, interfaces) - OVERHEAD[parseAddress(address)?.family ?? 4];
}

/** Of the link with one of this machine's addresses. */
export function linkMtu(address: string, interfaces: readonly Interface[]): number {
  return interfaceWith(address, interfaces)?.mtu ?? USUAL_MTU;
}

/**
 * Derived from the node's uid, so that it stays the same after a restart: others would send to the
 * old one.
 */
function hardwareAddressOf({ metadata: { uid, name = "" } }: Node): string {
  const text = uid ?? name;
  const digits = (hash: number) => hash.toString(16).padStart(8, "0").match(/../g)!;
  return ["02", ...digits(fnv1a(text)), digits(fnv1a(text, 0x01000193))[0]].join(":");
}

export interface TunnelCommands {
  /** For `ip -batch`. */
  readonly ip: readonly string[];
  /** For `bridge -batch`. */
  readonly bridge: readonly string[];
}

/** @param before peers that the tunnel had */
export function tunnelCommands(
  { gateways, mtu, peers }: Tunnel,
  before: readonly TunnelPeer[],
): TunnelCommands {
  const keyOf = (peer: TunnelPeer) => JSON.stringify(peer);
  const kept = new Set(peers.map(keyOf));
  const gone = before.filter((peer) => !kept.has(keyOf(peer)));
  const neighbours = ({ gateways, hardwareAddress }: TunnelPeer, verb: string) =>
    gateways.map((gateway) =>
      `neigh ${verb} ${gateway} lladdr ${hardwareAddress} dev ${TUNNEL} nud permanent`
    );
  const forwarding = ({ address, hardwareAddress }: TunnelPeer, verb: string) =>
    `fdb ${verb} ${hardwareAddress} dev ${TUNNEL} dst ${address} self permanent`;
  return {
    ip: [
      `link set ${TUNNEL} mtu ${mtu} up`,
      ...gateways.map((address) => {
        const isSix = address.includes(":");
        return `address replace ${address}/${isSix ? "128" : "32"} dev ${TUNNEL}${
          isSix ? " nodad" : ""
        }`;
      }),
      ...gone.flatMap((peer) => neighbours(peer, "del")),
      ...peers.flatMap((peer) => neighbours(peer, "replace")),
    ],
    bridge: [
      ...gone.map((peer) => forwarding(peer, "del")),
      ...peers.map((peer) => forwarding(peer, "replace")),
    ],
  };
}
