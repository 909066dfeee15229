/** Tests of the address of a server or node on a machine that changes. */
import assert from "node:assert/strict";
import { isSubstitute, keptAddress, replacementOf } from "./machine_address.ts";

const LOOPBACK = { name: "lo", family: "IPv4", address: "127.0.0.1" } as const;
const at = (name: string, address: string) => ({ name, family: "IPv4", address }) as const;

Deno.test("a new interface does not replace an address that the machine still has", () => {
  const interfaces = [LOOPBACK, at("new0", "198.51.100.1"), at("old0", "192.0.2.1")];
  assert.equal(keptAddress("192.0.2.1", interfaces), "192.0.2.1");
  for (const lost of ["192.0.2.9", "127.0.0.1", undefined]) {
    assert.equal(keptAddress(lost, interfaces), "198.51.100.1");
  }
});

Deno.test("the address of a VPN is only a substitute for one that is late", () => {
  const vpn = { ...at("vpn0", "100.64.0.7"), cidr: "100.64.0.7/10" };
  const next = { ...at("old0", "192.0.2.7"), cidr: "192.0.2.7/24" };
  assert.equal(keptAddress("192.0.2.1", [vpn, next]), next.address);
  assert.equal(isSubstitute(next.address, "192.0.2.1", [vpn, next], []), false);
  assert.equal(isSubstitute(vpn.address, "192.0.2.1", [vpn], []), true);
  assert.equal(isSubstitute(vpn.address, "192.0.2.1", [vpn], ["vpn0"]), false);
  for (const previous of [undefined, "127.0.0.1", vpn.address]) {
    assert.equal(isSubstitute(vpn.address, previous, [vpn], []), false);
  }
});

Deno.test("only a new address of the same interface, or the machine's first, is a replacement", () => {
  const used = at("old0", "192.0.2.1");
  assert.equal(replacementOf(used, [LOOPBACK, at("old0", "192.0.2.7"), used]), null);
  assert.equal(replacementOf(used, [LOOPBACK]), null);
  assert.equal(replacementOf(used, [LOOPBACK, at("new0", "198.51.100.1")]), null);
  assert.equal(replacementOf(used, [LOOPBACK, at("old0", "192.0.2.7")]), "192.0.2.7");
  assert.equal(replacementOf(LOOPBACK, [LOOPBACK]), null);
  assert.equal(replacementOf(LOOPBACK, [LOOPBACK, used]), "192.0.2.1");
});
