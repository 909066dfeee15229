/**
 * Tests of a node whose IPv6 default route is from a router's advertisements, as at most providers.
 */
import assert from "node:assert/strict";
import { icmpFrame } from "../../agents/addons/network/announce/neighbour_frames.ts";
import { openPackets } from "../../agents/addons/network/announce/packet_socket.ts";
import { networkHost } from "../../agents/addons/network/host.ts";
import { parseInterfaces } from "../../agents/machine/network_interfaces.ts";
import { mustRun } from "../../agents/machine/program.ts";
import { run } from "../system/cluster.ts";
import { connect, inside, nameOf } from "./pod_network.ts";
import { requireTool, systemTest } from "../system/tools.ts";
import { untilPasses } from "../until.ts";

const ROUTER = [0xfe, 0x80, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1];
const ALL_NODES = [0xff, 2, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1];
/** RFC 4861, 4.2: type, code, checksum, hop limit, flags, lifetime of 1,800 s, two times. */
const ADVERTISEMENT = [134, 0, 0, 0, 64, 0, 7, 8, 0, 0, 0, 0, 0, 0, 0, 0];

async function advertise(): Promise<void> {
  const shown = await mustRun([
    ...inside("router"),
    "ip",
    "-json",
    "address",
    "show",
    "dev",
    "eth0",
  ]);
  const [{ hardwareAddress, index }] = parseInterfaces(shown);
  const source = hardwareAddress.split(":").map((part) => parseInt(part, 16));
  const hardware = [0x33, 0x33, 0, 0, 0, 1, ...source];
  const socket = openPackets(0, nameOf("router"));
  try {
    const message = ADVERTISEMENT;
    socket.send(index, icmpFrame({ hardware, from: ROUTER, to: ALL_NODES, message }));
  } finally {
    socket.close();
  }
}

systemTest(
  "a node keeps its default route from router advertisements when it forwards pods' IPv6 packets",
  ["root", "ip"],
  async () => {
    const routes = () => mustRun([...inside("n1"), "ip", "-6", "route", "show", "default"]);
    try {
      await connect([["n1", "192.0.2.1"], ["router", "192.0.2.254"]]);
      // A new link ignores advertisements for a moment.
      await untilPasses(async () => {
        await advertise();
        assert.match(await routes(), /default via fe80::1 dev eth0 proto ra/);
      }, 200);
      await networkHost("/nonexistent", inside("n1")).allowForwarding([4, 6]);
      const setting = "net.ipv6.conf.all.forwarding";
      assert.equal(await mustRun([...inside("n1"), "sysctl", "-n", setting]), "1");
      assert.match(await routes(), /default via fe80::1 dev eth0 proto ra/);
      // The next advertisement counts, too.
      await mustRun([...inside("n1"), "ip", "-6", "route", "del", "default"]);
      await advertise();
      await untilPasses(async () =>
        assert.match(await routes(), /default via fe80::1 dev eth0 proto ra/)
      );
    } finally {
      for (const place of ["n1", "router", "switch"]) {
        await run(requireTool("ip"), ["netns", "del", nameOf(place)]);
      }
    }
  },
);
