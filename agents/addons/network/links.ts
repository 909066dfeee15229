/** Compares the tunnel and the bridge with the kernel's state, and corrects the differences. */
import { TUNNEL_PORT } from "../../api/reserved_ports.ts";
import { bridgeAddressOf } from "./node_facts.ts";
import { BRIDGE } from "./plan_pod_network.ts";
import { TUNNEL, type Tunnel, TUNNEL_ID, tunnelCommands } from "./plan_tunnel.ts";
import type { Run } from "./wireguard_host.ts";

/** Output of `ip -details -json address`. */
interface ShownLink {
  readonly address: string;
  readonly flags: readonly string[];
  readonly mtu: number;
  readonly addr_info: readonly { local: string; prefixlen: number; scope: string }[];
  readonly linkinfo?: { readonly info_data?: Readonly<Record<string, unknown>> };
}

type ShownEntries = readonly Readonly<Record<string, string>>[];

/** @returns the device, if it exists, and its permanent neighbour entries */
async function show(
  run: Run,
  name: string,
): Promise<readonly [ShownLink | undefined, ShownEntries]> {
  const commands = `address show dev ${name}\nneigh show dev ${name} nud permanent\n`;
  const { stdout } = await run(["ip", "-details", "-json", "-batch", "-"], commands);
  const [links, neighbours = []] = stdout.split("\n").map((line) => JSON.parse(line || "[]"));
  return [links[0], neighbours];
}

function addressesOf(link: ShownLink | undefined): readonly string[] {
  return (link?.addr_info ?? []).filter(({ scope }) => scope === "global")
    .map(({ local, prefixlen }) => `${local}/${prefixlen}`);
}

async function change(run: Run, program: string, what: string, lines: readonly string[]) {
  if (lines.length === 0) return;
  const { success, stderr } = await run(
    [program, "-force", "-batch", "-"],
    `${lines.join("\n")}\n`,
  );
  if (!success) throw new Error(`${program} can't set up ${what}: ${stderr.split("\n")[0]}`);
}

/** @returns whether it differed */
export async function setTunnel(run: Run, tunnel: Tunnel | null): Promise<boolean> {
  const what = `the tunnel ${TUNNEL}`;
  let [link, neighbours] = await show(run, TUNNEL);
  if (link !== undefined && (tunnel === null || !isEndOf(tunnel, link))) {
    await change(run, "ip", what, [`link del ${TUNNEL}`]);
    [link, neighbours] = [undefined, []];
  }
  if (tunnel === null) return false;
  const { address, hardwareAddress, mtu } = tunnel;
  if (link === undefined) {
    const kind = `vxlan id ${TUNNEL_ID} dstport ${TUNNEL_PORT} local ${address} nolearning`;
    const line = `link add ${TUNNEL} address ${hardwareAddress} type ${kind}`;
    await change(run, "ip", what, [line]).catch(({ message }: Error) => {
      // Ubuntu for the Raspberry Pi has the module in a package of its own.
      const advice = "load the kernel module vxlan, or start the nodes with --pod-network direct";
      throw new Error(`${message}; ${advice}`);
    });
  }
  // Pods can send frames to the tunnel's port. `-e`: a kernel without IPv6 lacks the setting.
  const set = await run(["sysctl", "-qew", `net/ipv6/conf/${TUNNEL}/accept_ra=0`]);
  if (!set.success) throw new Error(`sysctl can't set up ${what}: ${set.stderr}`);
  const { stdout } = await run(["bridge", "-json", "fdb", "show", "dev", TUNNEL]);
  const forwarding: ShownEntries = JSON.parse(stdout || "[]");
  const { bridge, ip } = tunnelCommands(tunnel, {
    addresses: addressesOf(link),
    neighbours: neighbours.map(({ dst, lladdr }) => `${dst} lladdr ${lladdr}`),
    forwarding: forwarding.filter(({ dst }) => dst).map(({ dst, mac }) => `${mac} dst ${dst}`),
  });
  const isUp = link?.flags.includes("UP") && link.mtu === mtu;
  await change(run, "ip", what, [...isUp ? [] : [`link set ${TUNNEL} mtu ${mtu} up`], ...ip]);
  await change(run, "bridge", what, bridge);
  return !isUp || ip.length + bridge.length > 0;
}

/** Properties that can't be changed after the device was created. */
function isEndOf({ address, hardwareAddress }: Tunnel, link: ShownLink): boolean {
  const { id, port, local, local6 } = link.linkinfo?.info_data ?? {};
  return link.address === hardwareAddress && (local ?? local6) === address && id === TUNNEL_ID &&
    port === TUNNEL_PORT;
}

/**
 * The CNI plugin creates the bridge for the first pod, and fails if it has another address.
 * @returns whether it differed; null = there is none
 */
export async function setBridge(run: Run, ranges: readonly string[]): Promise<boolean | null> {
  const [link] = await show(run, BRIDGE);
  if (link === undefined) return null;
  const wanted = ranges.map((range) => `${bridgeAddressOf(range)}/${range.split("/")[1]}`);
  const found = addressesOf(link);
  const lines = [
    ...link.flags.includes("UP") ? [] : [`link set ${BRIDGE} up`],
    ...found.filter((one) => !wanted.includes(one)).map((one) =>
      `address del ${one} dev ${BRIDGE}`
    ),
    ...wanted.filter((one) => !found.includes(one))
      .map((one) =>
        `address replace ${one} dev ${BRIDGE} ${one.includes(":") ? "nodad" : "brd +"}`
      ),
  ];
  await change(run, "ip", `the bridge ${BRIDGE}`, lines);
  return lines.length > 0;
}
