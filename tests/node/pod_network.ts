/**
 * Nodes with the pod network, each with a pod that Debian's CNI plugins connect. All are namespaces
 * on one switch, or with a router between them, without a default route.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { nodes } from "../../agents/api/resources.ts";
import type { Client } from "../../agents/client/client.ts";
import { systemClock } from "../../agents/machine/clock.ts";
import { networkHost } from "../../agents/addons/network/host.ts";
import { type PodNetworkConfig, runPodNetwork } from "../../agents/addons/network/run.ts";
import { run } from "../system/cluster.ts";
import { must } from "../system/service_network.ts";
import { requireTool } from "../system/tools.ts";

const PLUGINS = "/usr/lib/cni";

export interface TestNode {
  readonly name: string;
  readonly address: string;
  readonly range: string;
  /** That host-local gives the first pod. */
  readonly pod: string;
  readonly address6?: string;
  readonly range6?: string;
  readonly pod6?: string;
}

export const nameOf = (place: string) => `balsa${Deno.pid}${place}`;

export function inside(place: string): readonly string[] {
  return [requireTool("ip"), "netns", "exec", nameOf(place)];
}

/** Joins namespaces by a switch in one more. */
export async function connect(
  ends: readonly (readonly [place: string, ...addresses: readonly string[]])[],
): Promise<void> {
  const ip = requireTool("ip");
  await must(
    [ip, "-batch", "-"],
    ["switch", ...ends.map(([place]) => place)]
      .map((place) => `netns add ${nameOf(place)}`),
  );
  await must(
    [ip, "-n", nameOf("switch"), "-batch", "-"],
    [
      "link add br0 type bridge",
      "link set br0 up",
      ...ends.flatMap(([place]) => [
        `link add name to-${place} type veth peer name eth0 netns ${nameOf(place)}`,
        `link set to-${place} master br0 up`,
      ]),
    ],
  );
  for (const [place, ...addresses] of ends) {
    const commands = addresses.map((one) =>
      `addr add ${one}/${one.includes(":") ? "64 nodad" : 24} dev eth0`
    );
    const links = ["link set lo up", "link set eth0 up"];
    await must([ip, "-n", nameOf(place), "-batch", "-"], [...commands, ...links]);
  }
}

/** Applies the configuration like the runtime when a pod starts. */
export async function addPod({ name }: TestNode, directory: string): Promise<void> {
  await must([requireTool("ip"), "netns", "add", nameOf(`${name}pod`)]);
  const file = join(directory, name, "10-balsa.conflist");
  const { cniVersion, name: network, plugins } = JSON.parse(await Deno.readTextFile(file));
  let prevResult: unknown;
  for (const plugin of plugins) {
    const ipam = plugin.ipam && { ...plugin.ipam, dataDir: join(directory, name, "addresses") };
    const config = { cniVersion, name: network, ...plugin, ipam, prevResult };
    const settings = {
      CNI_COMMAND: "ADD",
      CNI_CONTAINERID: "pod",
      CNI_NETNS: `/var/run/netns/${nameOf(`${name}pod`)}`,
      CNI_IFNAME: "eth0",
      CNI_PATH: PLUGINS,
    };
    const [program, ...args] = [...inside(name), join(PLUGINS, plugin.type)];
    const result = await run(program, args, { stdin: JSON.stringify(config), env: settings });
    assert.equal(result.code, 0, `${plugin.type}: ${result.stdout}${result.stderr}`);
    prevResult = JSON.parse(result.stdout);
  }
}

/** Starts the pod network and one pod on each node. */
export async function startNodes(
  all: readonly TestNode[],
  { directory, client, stops, configure = () => ({}) }: {
    readonly directory: string;
    readonly client: Client;
    readonly stops: (() => Promise<void>)[];
    readonly configure?: (name: string) => Partial<PodNetworkConfig>;
  },
): Promise<void> {
  for (const { name, address, address6, range, range6 } of all) {
    const addresses = [address, address6 ?? []].flat().filter((one) => one !== "");
    await client.create(nodes, {
      metadata: { name },
      spec: { podCIDR: range, podCIDRs: [range, ...(range6 === undefined ? [] : [range6])] },
      status: { addresses: addresses.map((one) => ({ type: "InternalIP", address: one })) },
    });
  }
  for (const { name } of all) {
    const network = runPodNetwork({
      client,
      clock: systemClock,
      host: networkHost(join(directory, name), inside(name)),
      nodeName: name,
      log: (level, message) => assert.fail(`${level} ${message}`),
      ...configure(name),
    });
    stops.push(() => network.stop());
    await network.whenSettled();
  }
  for (const node of all) await addPod(node, directory);
}

/** Makes the switch a router between two subnets, without routes for pods. */
export async function route(near: readonly string[], far: string): Promise<void> {
  const ip = requireTool("ip");
  await must(
    [ip, "-n", nameOf("switch"), "-batch", "-"],
    [
      `link set to-${far} nomaster up`,
      "addr add 192.0.2.254/24 dev br0",
      `addr add 198.51.100.254/24 dev to-${far}`,
    ],
  );
  await must([...inside("switch"), "sysctl", "-qw", "net.ipv4.ip_forward=1"]);
  const lead = (place: string, to: string, via: string) =>
    must([ip, "-n", nameOf(place), "route", "add", to, "via", via]);
  for (const place of near) await lead(place, "198.51.100.0/24", "192.0.2.254");
  await lead(far, "192.0.2.0/24", "198.51.100.254");
}

export async function routesOf(place: string): Promise<readonly string[]> {
  const { stdout } = await run(requireTool("ip"), ["-n", nameOf(place), "route"]);
  return stdout.split("\n").map((line) => line.trim()).filter((line) => line.includes(" via "));
}
