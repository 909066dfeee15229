/** Tests of IPVS messages in the kernel's format. */
import assert from "node:assert/strict";
import fc from "fast-check";
import { formatAddress } from "../../api/ip.ts";
import { decodeMessages } from "../../machine/netlink/message.ts";
import {
  decodeDestination,
  decodeFamily,
  decodeService,
  encodeFamilyQuery,
  encodeRequests,
} from "./messages.ts";
import { type Destination, FORWARDING, SCHEDULERS, type Service } from "./types.ts";

const hex = (bytes: Uint8Array) => bytes.toHex();

Deno.test("the message for a new service matches ip_vs.h byte by byte", () => {
  const service = {
    protocol: "TCP",
    address: "10.96.0.1",
    port: 80,
    scheduler: "rr",
    persistenceSeconds: 300,
  } as const;
  assert.equal(
    hex(encodeRequests(0x21, [{ command: "newService", service }])),
    [
      // Length, type, REQUEST and ACK, sequence, port; command and version.
      ..."5c000000 2100 0500 01000000 00000000 01010000".split(" "),
      // The service, nested: IPv4, TCP, its address and port.
      ..."4800 0180 0600 0100 02000000 0600 0200 06000000".split(" "),
      ..."0800 0300 0a600001 0600 0400 00500000".split(" "),
      // "rr", persistent among all flags, 300 s, all bits of a client's address.
      ..."0700 0600 72720000 0c00 0700 01000000 ffffffff".split(" "),
      ..."0800 0800 2c010000 0800 0900 ffffffff".split(" "),
    ].join(""),
  );
});

Deno.test("the message to delete a destination contains only its address and port", () => {
  const service = { mark: 7, family: 6 } as const;
  const destination = { address: "fd00::1", port: 0 };
  assert.equal(
    hex(encodeRequests(0x21, [{ command: "deleteDestination", service, destination }])),
    [
      ..."50000000 2100 0500 01000000 00000000 07010000".split(" "),
      ..."1400 0180 0600 0100 0a000000 0800 0500 07000000".split(" "),
      ..."2800 0280 0600 0b00 0a000000".split(" "),
      ..."1400 0100 fd000000000000000000000000000001 0600 0200 00000000".split(" "),
    ].join(""),
  );
});

Deno.test("the netlink family of IPVS is queried by name", () => {
  assert.equal(
    hex(encodeFamilyQuery()),
    "20000000" + "1000" + "0500" + "01000000" + "00000000" + "03010000" + "0900" + "0200" +
      "4950565300000000",
  );
  const response = Uint8Array.fromHex(
    "1c000000" + "1000" + "0000" + "01000000" + "00000000" + "01020000" + "0600" + "0100" +
      "21000000",
  );
  assert.equal(decodeFamily(decodeMessages(response)[0]), 0x21);
});

const someAddress = fc.oneof(
  fc.bigInt({ min: 0n, max: 2n ** 32n - 1n }).map((bits) => formatAddress({ family: 4, bits })),
  fc.bigInt({ min: 0n, max: 2n ** 128n - 1n }).map((bits) => formatAddress({ family: 6, bits })),
);
const somePort = fc.integer({ min: 0, max: 65_535 });
const someKey = fc.oneof(
  fc.record({
    protocol: fc.constantFrom("TCP" as const, "UDP" as const, "SCTP" as const),
    address: someAddress,
    port: somePort,
  }),
  fc.record({ mark: fc.integer({ min: 1, max: 0xffffffff }), family: fc.constantFrom(4, 6) }),
);
const someService = fc.tuple(
  someKey,
  fc.record({
    scheduler: fc.constantFrom(...SCHEDULERS),
    persistenceSeconds: fc.option(fc.integer({ min: 1, max: 100_000 })),
    persistencePrefix: fc.integer({ min: 1, max: 32 }),
    isOnePacket: fc.boolean(),
    hasHashFallback: fc.boolean(),
    hashesPort: fc.boolean(),
    isManaged: fc.boolean(),
  }),
).map(([key, options]) => ({ ...key, ...options }) as Service);
const someDestination: fc.Arbitrary<Required<Destination>> = fc.record({
  address: someAddress,
  port: somePort,
  weight: fc.nat(),
  forwarding: fc.constantFrom(...FORWARDING),
  mostConnections: fc.nat(),
  resumeBelow: fc.nat(),
});

Deno.test("encoded services and destinations are decoded unchanged", () => {
  fc.assert(
    fc.property(someService, someDestination, (service, destination) => {
      const bytes = encodeRequests(33, [{ command: "newDestination", service, destination }]);
      const [message] = decodeMessages(bytes);
      const { counters, ...found } = decodeService(message)!;
      assert.deepEqual(found, service);
      assert.equal(counters.connections, 0);
      const state = decodeDestination(message)!;
      assert.deepEqual({ ...state, ...destination }, state);
    }),
    { numRuns: 300 },
  );
});

Deno.test("values that the kernel would truncate are rejected by name", () => {
  const service = { protocol: "TCP", address: "10.96.0.1", port: 80, scheduler: "rr" } as const;
  const cases: readonly [object, object, RegExp][] = [
    [{ port: 65_536 }, {}, /port must be a whole number from 0 to 65535, not 65536/],
    [{ address: "10.96.0.1/32" }, {}, /"10.96.0.1\/32" is not an IP address/],
    [{ persistencePrefix: 33 }, {}, /persistencePrefix must be .* from 1 to 32/],
    [{ persistenceSeconds: -1 }, {}, /persistenceSeconds must be/],
    [{}, { weight: 0.5 }, /weight must be a whole number/],
  ];
  for (const [more, other, message] of cases) {
    const request = {
      command: "newDestination",
      service: { ...service, ...more },
      destination: { address: "10.0.0.1", port: 80, ...other },
    } as const;
    assert.throws(() => encodeRequests(33, [request]), message);
  }
});
