/**
 * Tests of a load balancer's address that moves between nodes: two nodes and a client as network
 * namespaces on one link, with real addresses, ARP and neighbour discovery. None of them has a
 * default route.
 */
import assert from "node:assert/strict";
import { newAddressLease } from "../../agents/api/address_lease.ts";
import { leases } from "../../agents/api/resources.ts";
import type { Client } from "../../agents/client/client.ts";
import { systemClock } from "../../agents/machine/clock.ts";
import { addressHost } from "../../agents/addons/network/announce/host.ts";
import { runAnnouncer } from "../../agents/addons/network/announce/run.ts";
import { MemoryApi } from "../fakes/memory_api.ts";
import { run } from "../system/cluster.ts";
import { must } from "../system/service_network.ts";
import { systemTest } from "../system/tools.ts";
import { until, untilPasses } from "../until.ts";

const ADDRESSES = ["192.0.2.40", "2001:db8::40"];
const PLACES = ["link", "client", "n1", "n2"] as const;

const nameOf = (place: typeof PLACES[number]) => `balsa${Deno.pid}${place}`;

systemTest(
  "a load balancer's address is served by one node, and by another after that one crashes",
  ["root", "ip"],
  async () => {
    try {
      for (const place of PLACES) await must(["ip", "netns", "add", nameOf(place)]);
      await must(["ip", "-n", nameOf("link"), "-batch", "-"], [
        "link add br0 type bridge",
        "link set br0 up",
        ...PLACES.slice(1).flatMap((place) => [
          `link add ${place} type veth peer name eth0 netns ${nameOf(place)}`,
          `link set ${place} master br0 up`,
        ]),
      ]);
      for (const [index, place] of PLACES.slice(1).entries()) {
        await must(["ip", "-n", nameOf(place), "-batch", "-"], [
          "link set lo up",
          "link set eth0 up",
          `addr add 192.0.2.${index + 1}/24 dev eth0`,
          `addr add 2001:db8::${index + 1}/64 dev eth0 nodad`,
        ]);
      }
      const client = new MemoryApi(systemClock).client();
      for (const address of ADDRESSES) {
        await client.create(leases, newAddressLease({ address, service: "default/web" }));
      }
      // A crashed node stops completely: it renews no leases, and releases none.
      let living = "n1";
      /** Nodes that can't reach the API server. */
      let cut = "";
      const announcers = (["n1", "n2"] as const).map((nodeName) => {
        const host = addressHost(nameOf(nodeName));
        return runAnnouncer({
          client: new Proxy(client, {
            get: (target, name: keyof Client) =>
              name === "update" && cut === nodeName
                ? () => new Promise(() => {})
                : target[name].bind(target),
          }),
          clock: {
            ...systemClock,
            after(millis, act) {
              const actIfAlive = () => {
                if (living.includes(nodeName)) act();
                else cancel = systemClock.after(100, actIfAlive);
              };
              let cancel = systemClock.after(millis, actIfAlive);
              return () => cancel();
            },
          },
          host,
          nodeName,
          log: (_, message) => assert.fail(message),
          serves: () => true,
          hasBalancers: () => true,
        });
      });
      try {
        for (const address of ADDRESSES) await answersAt(address, "n1");
        living = "n2";
        for (const address of ADDRESSES) await answersAt(address, "n2");
        await until(async () => !await has("n1", "192.0.2.40"), 200);
        // A disconnected node continues to serve until it is notified that another one has the
        // address.
        cut = "n2";
        await new Promise((resolve) => setTimeout(resolve, 7_000));
        for (const address of ADDRESSES) await answersAt(address, "n2");
        living = "n1 n2";
        for (const address of ADDRESSES) await answersAt(address, "n1");
        for (const address of ADDRESSES) await until(async () => !await has("n2", address), 200);
      } finally {
        for (const one of announcers) await one.stop();
      }
    } finally {
      for (const place of PLACES) await run("ip", ["netns", "del", nameOf(place)]);
    }
  },
);

async function answersAt(address: string, node: "n1" | "n2"): Promise<void> {
  const [{ address: hardware }] = JSON.parse(
    (await run("ip", ["-n", nameOf(node), "-json", "link", "show", "eth0"])).stdout,
  );
  const check = async () => {
    // A datagram makes the client resolve the address, unless it is cached.
    const script = `echo x > /dev/udp/${address}/9`;
    await run("ip", ["netns", "exec", nameOf("client"), "bash", "-c", script]);
    const { stdout } = await run("ip", ["-n", nameOf("client"), "neigh", "show", address]);
    assert(
      stdout.includes(hardware) && await has(node, address),
      `${address} is not at ${node}: ${stdout}`,
    );
  };
  await untilPasses(check, 200);
}

async function has(node: "n1" | "n2", address: string): Promise<boolean> {
  const { stdout } = await run("ip", ["-n", nameOf(node), "address", "show", "dev", "eth0"]);
  return stdout.includes(`${address}/`);
}
