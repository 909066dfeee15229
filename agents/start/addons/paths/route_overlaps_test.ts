/** Tests of the overlaps between a cluster's ranges and a machine's routes. */
import assert from "node:assert/strict";
import { type MachineRoute, planOverlaps, rangesFor } from "./route_overlaps.ts";

const RANGES = [
  ...rangesFor("cluster-cidr", ["10.42.0.0/16"], false),
  ...rangesFor("cluster-cidr", ["10.42.0.0/24", "10.42.1.0/24", "fd00:42::/64"], true),
  ...rangesFor("service-cluster-ip-range", ["10.96.0.0/16"], true),
];

Deno.test("an overlap is a problem only if a used range has the machine or its router", () => {
  const table: readonly (readonly [MachineRoute, states: string])[] = [
    [{ dst: "10.42.0.0/23", dev: "eth0", prefsrc: "10.42.1.9" }, "problem"],
    [{ dst: "default", dev: "eth0", gateway: "10.96.0.1" }, "problem"],
    [{ dst: "10.42.200.0/24", dev: "eth0", prefsrc: "10.42.200.9" }, "warning"],
    [{ dst: "10.0.0.0/8", dev: "eth0", prefsrc: "10.1.2.3" }, "warning,warning"],
    [{ dst: "fd00:42::/48", dev: "eth0" }, "warning"],
    [{ dst: "10.42.0.7", dev: "tun0" }, "warning"],
    [{ dst: "default", dev: "eth0", gateway: "192.0.2.1" }, ""],
    [{ dst: "0.0.0.0/1", dev: "tun0" }, ""],
    [{ dst: "10.43.0.0/16", dev: "eth0", prefsrc: "10.43.0.2" }, ""],
    [{ dst: "10.42.0.0/24", dev: "balsa0", prefsrc: "10.42.0.1" }, ""],
    [{ dst: "10.42.1.0/24", dev: "eth0", gateway: "192.0.2.2", protocol: "98" }, ""],
  ];
  for (const [route, states] of table) {
    assert.equal(planOverlaps(RANGES, [route]).map(({ state }) => state).join(), states, route.dst);
  }
  const [{ detail }] = planOverlaps(RANGES, [table[0][0]]);
  assert.match(detail, /10\.42\.1\.0\/24 of pods overlaps .* route 10\.42\.0\.0\/23 dev eth0: /);
});
