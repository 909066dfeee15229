/**
 * Runs a file of tests in a network namespace of its own, with an address and a default route but
 * no way out. Files then share no ports, routes or nftables rules. Chromium also needs this: it
 * aborts its requests whenever the machine's addresses change, as they do when a pod starts.
 */
import { ifPermitted } from "./own_directories.ts";

/** Without IPv6, the interfaces of the test's own pods get no addresses on the host's side. */
const SCRIPT = `set -e
echo 1 > /proc/sys/net/ipv6/conf/default/disable_ipv6
/sbin/ip -batch - <<END
link set lo up
link add eth0 type veth peer name eth0-peer
address add 198.18.0.2/24 dev eth0
link set eth0-peer up
link set eth0 up
route add default via 198.18.0.1
END
exec "$@"`;

/** @returns a command prefix that gives a command its own network; empty if this user can't */
export function ownNetwork(): Promise<readonly string[]> {
  return ifPermitted(["unshare", "--net", "sh", "-c", SCRIPT, "sh"]);
}
