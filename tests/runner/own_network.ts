/**
 * Runs a file of browser tests in a network namespace of its own. Chromium aborts its requests
 * whenever the machine's addresses change, as they do when another test starts a pod.
 */
import { ifPermitted } from "./own_directories.ts";

/** Without IPv6, the interfaces of the test's own pods get no addresses on the host's side. */
const SCRIPT = `set -e
/sbin/ip link set lo up
echo 1 > /proc/sys/net/ipv6/conf/default/disable_ipv6
exec "$@"`;

/** True for the text of a test file that starts Chromium. */
export function usesBrowser(source: string): boolean {
  return /from "[./]+(browser|web_ui_helpers)\.ts"/.test(source);
}

/** @returns a command prefix that gives a command its own network; empty if this user can't */
export function ownNetwork(): Promise<readonly string[]> {
  return ifPermitted(["unshare", "--net", "sh", "-c", SCRIPT, "sh"]);
}
