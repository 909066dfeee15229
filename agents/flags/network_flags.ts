/** Flags of the pod network and the service proxy, for every command that runs pods. */
import type { FlagTable, FlagType } from "../../store/base/flags/flag_table.ts";
import { choice, integer, path } from "../../store/base/flags/flag_types.ts";

/** Proxy implementation for Services on this machine. */
export type ServiceProxyChoice = "auto" | "ipvs" | "none";
const serviceProxy: FlagType<ServiceProxyChoice> = choice(["auto", "ipvs", "none"]);
/** Pod network of this machine, and its encryption. */
export type PodNetworkChoice = "auto" | "vxlan" | "direct" | "wireguard" | "none";
const podNetwork: FlagType<PodNetworkChoice> = choice([
  "auto",
  "vxlan",
  "direct",
  "wireguard",
  "none",
]);

const POD_NETWORK_HELP = [
  "pod network of this machine",
  "vxlan = a bridge, and a tunnel to the other nodes (UDP port 8472)",
  "direct = vxlan without the tunnel between nodes of one subnet; clouds such as AWS block this",
  "wireguard = encrypted between nodes; set it on all of them",
  "auto = vxlan; direct in a cluster that uses direct; none if --cni-conf-dir has another network",
].join("\n");

// deno-fmt-ignore
export const NETWORK_FLAGS = {
  "service-proxy": [serviceProxy, "auto", "proxy for connections to Services: auto = nftables, if this machine runs pods and nft works; ipvs = the kernel's load balancer, round-robin"],
  "pod-network": [podNetwork, "auto", POD_NETWORK_HELP],
  "wireguard-port": [integer(1, 65_535), "51820", "UDP port that --pod-network wireguard listens on"],
  "cni-conf-dir": [path, "/etc/cni/net.d", "directory where the container runtime looks for CNI configuration"],
} as const satisfies FlagTable;
