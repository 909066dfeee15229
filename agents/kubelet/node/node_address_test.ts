/** Tests of the selection of a node's address. */
import assert from "node:assert/strict";
import { machineAddress } from "./node.ts";

Deno.test("the node's address is that of the default route, and not one of a bridge or tunnel", () => {
  const interfaces = (["lo", "balsa0", "balsa-vxlan", "docker0", "eth0", "eth1"] as const)
    .map((name, index) => ({
      name,
      family: "IPv4" as const,
      address: name === "lo" ? "127.0.0.1" : `192.0.2.${index}`,
    }));
  assert.equal(machineAddress(interfaces, ""), "192.0.2.4");
  assert.equal(machineAddress(interfaces.slice(0, 4), ""), "127.0.0.1");
  const route = (name: string, mask: string) =>
    `${name}\t00000000\t0A0200C0\t0003\t0\t0\t0\t${mask}\t0\n`;
  // A VPN's route to half of all addresses is not the default route.
  const routes = route("eth0", "00000080") + route("eth1", "00000000") + route("eth0", "00000000");
  assert.equal(machineAddress(interfaces, routes), "192.0.2.5");
});
