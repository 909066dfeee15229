/**
 * Tests of the IPVS data plane: the order of changes to the kernel, endpoints that are removed
 * after their last connection, and failed changes.
 */
import assert from "node:assert/strict";
import { ManualClock } from "../../machine/manual_clock.ts";
import type { Frontend, ServiceChanges } from "../data_plane.ts";
import { RuleWriter } from "../nftables/rule_writer.ts";
import { checkScheduler, IpvsDataPlane } from "./data_plane.ts";
import { type Ipvs, NetlinkError } from "./mod.ts";
import type { DestinationState, ServiceState } from "./types.ts";

const NODE = { nodePortBlocks: [], podBlocks: [], serviceBlocks: [] };

function servicesOf(
  endpoints: readonly string[],
  address: string | null = "10.96.0.1",
): ServiceChanges {
  const frontend: Frontend = {
    family: 4,
    address,
    protocol: "TCP",
    port: 80,
    targets: endpoints.map((address) => ({ address, port: 8080 })),
    outsideTargets: null,
    whenEmpty: "reject",
    masquerade: false,
    affinitySeconds: null,
    sources: [],
  };
  return new Map([
    ["default/web", { frontends: [frontend], clusterAddresses: [], ownEndpoints: [] }],
  ]);
}

Deno.test("IPVS services are added before the rules, and an endpoint is removed after its last connection", async () => {
  const clock = new ManualClock();
  const log: string[] = [];
  const logged = () => log.splice(0);
  const connections = new Map([["10.0.0.1", 1]]);
  const destinations = () =>
    Promise.resolve(
      Array.from(
        connections,
        ([address, activeConnections]) =>
          ({ address, port: 8080, activeConnections, inactiveConnections: 0 }) as DestinationState,
      ),
    );
  const ipvs = {
    services: () => Promise.resolve([]),
    destinations,
    change(requests) {
      log.push(
        ...requests.map(({ command, destination }) =>
          [command, destination?.address].filter((word) => word !== undefined).join(" ")
        ),
      );
      return Promise.resolve();
    },
    close: () => Promise.resolve(),
  } as Partial<Ipvs> as Ipvs;
  const host = {
    isReady: () => Promise.resolve(true),
    setUp: () => Promise.resolve(void log.push("set up")),
    restore: () => Promise.resolve(),
    addressesIn: () => Promise.resolve([]),
  };
  const rules = new RuleWriter(() => Promise.resolve(void log.push("rules")), null);
  const options = { scheduler: "lc", clock, log: () => assert.fail("nothing is wrong") } as const;
  const dataPlane = new IpvsDataPlane(options, { ipvs, host, rules });

  await dataPlane.replace(NODE, servicesOf(["10.0.0.1", "10.0.0.2"]));
  assert.deepEqual(logged(), [
    "set up",
    "newService",
    "newDestination 10.0.0.1",
    "newDestination 10.0.0.2",
    "rules",
  ]);
  await dataPlane.change(servicesOf(["10.0.0.2"]));
  assert.deepEqual(logged(), ["setDestination 10.0.0.1"]);

  const looked = async () => {
    await clock.advance(15_000);
    // It waits for earlier calls.
    await dataPlane.change(new Map());
    return logged();
  };
  assert.deepEqual(await looked(), ["set up"]);
  connections.set("10.0.0.1", 0);
  assert.deepEqual(await looked(), ["set up", "deleteDestination 10.0.0.1"]);
  assert.deepEqual(await looked(), ["set up"]);

  // Changes and restored rules do not wait for the repair of the machine's settings.
  const repair = Promise.withResolvers<undefined>();
  host.setUp = () => (log.push("slow set up"), repair.promise);
  await clock.advance(15_000);
  await dataPlane.change(new Map([["default/web", null]]));
  assert.deepEqual(logged(), ["slow set up", "rules", "deleteService"]);
  await dataPlane.replace(NODE, new Map());
  assert.deepEqual(logged(), ["rules"]);
  repair.resolve(undefined);
  await dataPlane.close();
});

Deno.test("node ports are served on a new address, even if the kernel rejects them at first", async () => {
  const clock = new ManualClock();
  const warnings: string[] = [];
  const kernel = new Map<string, Set<string>>();
  let address = "192.0.2.1";
  let refusals = 0;
  const ipvs = {
    services: () =>
      Promise.resolve(
        Array.from(kernel.keys(), (address) =>
          ({
            address,
            protocol: "TCP",
            port: 80,
            isManaged: true,
            scheduler: "lc",
          }) as ServiceState),
      ),
    destinations: (service) =>
      Promise.resolve(
        Array.from(
          kernel.get((service as { address: string }).address)!,
          (address) => ({ address, port: 8080, weight: 1 }) as DestinationState,
        ),
      ),
    change(requests) {
      if (requests.length > 0 && refusals-- > 0) return Promise.reject(new Error("busy"));
      for (const { command, service, destination } of requests) {
        const at = (service as { address: string }).address;
        if (command === "newService") kernel.set(at, new Set());
        else if (command === "deleteService") kernel.delete(at);
        else kernel.get(at)!.add(destination!.address);
      }
      return Promise.resolve();
    },
    close: () => Promise.resolve(),
  } as Partial<Ipvs> as Ipvs;
  const host = {
    isReady: () => Promise.resolve(true),
    setUp: () => Promise.resolve(),
    restore: () => Promise.resolve(),
    addressesIn: () => Promise.resolve([address]),
  };
  const rules = new RuleWriter(() => Promise.resolve(), null);
  const log = (_: string, message: string) => void warnings.push(message);
  const dataPlane = new IpvsDataPlane({ scheduler: "lc", clock, log }, { ipvs, host, rules });
  await dataPlane.replace(NODE, servicesOf(["10.0.0.1"], null));
  address = "192.0.2.2";
  refusals = 1;
  for (let i = 0; i < 2; i++) {
    await clock.advance(15_000);
    await dataPlane.change(new Map());
  }
  assert.deepEqual(kernel, new Map([["192.0.2.2", new Set(["10.0.0.1"])]]));
  assert.deepEqual(await dataPlane.lost(), []);
  // As after `ipvsadm -C`.
  kernel.clear();
  assert.deepEqual(await dataPlane.lost(), ["virtual servers of IPVS (1)"]);
  assert.deepEqual(warnings, ["failed to sync IPVS; trying again"]);
  await dataPlane.close();
});

Deno.test("the check of the scheduler passes after a process was killed during it", async () => {
  let exists = true;
  const change = (wanted: boolean, errno: number): Promise<void> => {
    if (exists === wanted) return Promise.reject(new NetlinkError(errno));
    exists = wanted;
    return Promise.resolve();
  };
  const ipvs = { addService: () => change(true, 17), removeService: () => change(false, 3) };
  for (let i = 0; i < 2; i++) {
    await checkScheduler(ipvs, "rr");
    assert.equal(exists, false);
  }
});
