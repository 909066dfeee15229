import assert from "node:assert/strict";
import { servedAddresses } from "./gateway_addresses.ts";
import type { Gateway } from "./types.ts";

Deno.test("a Gateway is served at the addresses that it names, or behind them if they are translated", () => {
  const interfaces = ["127.0.0.1/8", "192.168.50.1/24", "198.51.100.1/24", "2001:db8::1/64"];
  const cases: readonly (readonly [named: string[], published: string[], served?: string[]])[] = [
    [[], ["192.168.50.1"]],
    [[""], ["192.168.50.1"]],
    [["192.168.50.1", ""], ["192.168.50.1"], ["192.168.50.1"]],
    [["2001:DB8:0::1"], ["2001:db8::1"], ["2001:db8::1"]],
    // Another node, and another machine with `balsa ingress`.
    [["10.1.0.2"], ["192.168.50.1"], ["10.1.0.2"]],
    [["192.168.50.2"], ["192.168.50.1", "192.168.50.2"], ["192.168.50.2"]],
    // A load balancer in the machine's subnet, and an address there that is not published.
    [["192.168.50.240"], ["192.168.50.240"], ["192.168.50.240", "192.168.50.1"]],
    [["2001:db8::f0"], ["2001:db8::f0"], ["2001:db8::f0", "2001:db8::1"]],
    [["192.168.50.241"], ["192.168.50.240"], ["192.168.50.241"]],
    // NAT.
    [["203.0.113.5"], ["203.0.113.5"]],
    [["proxy.example"], ["proxy.example"]],
    [["10.1.0.1"], ["10.1.0.1"], ["10.1.0.1", "192.168.50.1"]],
  ];
  for (const [named, published, served] of cases) {
    const gateway = {
      spec: { addresses: named.map((value) => ({ value })) },
    } as unknown as Gateway;
    assert.deepEqual(servedAddresses(gateway, { interfaces, published }), served, named.join());
  }
});
