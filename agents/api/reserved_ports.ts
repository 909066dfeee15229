/** Ports of a node's own programs, which Gateways and load balancers must not take. */

/** UDP port of the tunnel, as flannel's; firewalls between nodes have to let it pass. */
export const TUNNEL_PORT = 8472;

/** True for the TCP ports of SSH, the store, the API server and the components. */
export function isReservedPort(port: number): boolean {
  return [22, 2379, 2380, 6443].includes(port) || (port >= 10_248 && port <= 10_259);
}
