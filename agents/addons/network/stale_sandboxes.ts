/** Finds the sandboxes of an earlier pod range: a Node that registers again gets another one. */
import { join } from "node:path";
import { contains, parseAddress, parseBlock } from "../../api/ip.ts";
import type { Sandbox } from "../../kubelet/runtime_port.ts";
import { NETWORK_NAME } from "./plan_pod_network.ts";

/** Directory in which the CNI plugin host-local records addresses, by the network's name. */
export const ADDRESSES = "/var/lib/cni/networks";

/**
 * Reports them as not ready, so that the kubelet stops their containers and creates new sandboxes.
 * Those of other networks are unchanged.
 * @param ranges none = unknown
 */
export async function markStale(
  sandboxes: readonly Sandbox[],
  ranges: readonly string[],
): Promise<readonly Sandbox[]> {
  if (ranges.length === 0) return sandboxes;
  const blocks = ranges.map((range) => parseBlock(range)!);
  const isOutside = (text: string) => {
    const address = parseAddress(text);
    return address !== null && !blocks.some((block) => contains(block, address));
  };
  const marked = [...sandboxes];
  for (const [at, sandbox] of sandboxes.entries()) {
    const address = sandbox.ready ? sandbox.ips.find(isOutside) : undefined;
    if (address === undefined) continue;
    const owner = await Deno.readTextFile(join(ADDRESSES, NETWORK_NAME, address)).catch(() => "");
    if (owner.startsWith(sandbox.id)) marked[at] = { ...sandbox, ready: false };
  }
  return marked;
}
