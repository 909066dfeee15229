import assert from "node:assert/strict";
import fc from "fast-check";
import { formatAddress, parseAddress } from "../../api/ip.ts";
import { AddressNumbers } from "./address_numbers.ts";

const address = fc.constantFrom(4 as const, 6 as const).chain((family) =>
  fc.bigInt({ min: 0n, max: 2n ** (family === 4 ? 32n : 128n) - 1n })
    .map((bits) => ({ family, bits }))
);

Deno.test("address numbers: each address has a unique number that maps back to it", () =>
  fc.assert(
    fc.property(fc.array(address, { maxLength: 20 }), (addresses) => {
      const numbers = new AddressNumbers();
      const given = addresses.map((one) => numbers.add(one));
      const texts = addresses.map(formatAddress);
      assert.deepEqual(given.map((one) => numbers.format(one)), texts);
      assert.equal(new Set(given).size, new Set(texts).size);
      assert.deepEqual(addresses.map((one) => numbers.find(one)), given);
    }),
  ));

Deno.test("address numbers: a range excludes the network address and the IPv4 broadcast address", () => {
  const table = [
    ["10.96.0.0/24", "10.96.0.1", "10.96.0.254", "10.96.0.17"],
    ["10.96.0.4/30", "10.96.0.5", "10.96.0.6", "10.96.0.5"],
    ["fd00:96::/112", "fd00:96::1", "fd00:96::ffff", "fd00:96::101"],
    ["fd00:96::/64", "fd00:96::1", "fd00:96::ffff:ffff", "fd00:96::101"],
  ];
  for (const [cidr, ...wanted] of table) {
    const numbers = new AddressNumbers();
    const { dynamicFrom, first, last } = numbers.rangeOf(cidr);
    assert.deepEqual([first, last, dynamicFrom].map((one) => numbers.format(one)), wanted, cidr);
  }
  assert.equal(new AddressNumbers().find(parseAddress("fd00:97::1")!), null);
});
