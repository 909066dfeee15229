/**
 * Tests of the frontends of a Service on a node, field by field, as upstream's proxy creates them.
 */
import assert from "node:assert/strict";
import type { EndpointSlice, Service, ServiceSpec } from "../api/types.ts";
import type { Frontend } from "./data_plane.ts";
import { planService } from "./plan_service.ts";

const NODE = { name: "n1", zone: "east" };

/** `here 10.0.0.1`, then its conditions and hints. */
type Row = readonly [node: string, address: string, ...words: string[]];

function sliceOf(rows: readonly Row[], port = 8080): EndpointSlice {
  return {
    metadata: { namespace: "default", name: "web-1" },
    addressType: "IPv4",
    ports: [{ name: "http", protocol: "TCP", port }],
    endpoints: rows.map(([nodeName, address, ...words]) => {
      const hints = (kind: string) =>
        words.filter((word) => word.startsWith(kind)).map((word) => ({ name: word.slice(5) }));
      return {
        addresses: [address],
        nodeName,
        conditions: words.includes("unset") ? {} : {
          ready: !words.includes("unready") && !words.includes("draining"),
          serving: !words.includes("unready"),
          terminating: words.includes("draining"),
        },
        hints: { forZones: hints("zone:"), forNodes: hints("node:") },
      };
    }),
  };
}

function planOf(spec: Partial<ServiceSpec>, rows: readonly Row[], status?: Service["status"]) {
  const service: Service = {
    metadata: { namespace: "default", name: "web" },
    spec: {
      type: "ClusterIP",
      clusterIP: "10.96.0.1",
      ports: [{ name: "http", port: 80 }],
      ...spec,
    },
    status,
  };
  return planService(service, [sliceOf(rows)], NODE);
}

/** `10.96.0.1:80 -> 1 2`, followed by its options. */
function format(frontend: Frontend): string {
  const { address, port, targets, outsideTargets, masquerade, whenEmpty, sources } = frontend;
  const ends = (all: Frontend["targets"]) => all.map((one) => one.address.slice(7)).join(" ");
  return [
    `${address ?? "node"}:${port} ->`,
    targets.length === 0 ? whenEmpty : ends(targets),
    ...outsideTargets === null ? [] : [`outside (${ends(outsideTargets)})`],
    ...masquerade ? ["masquerade"] : [],
    ...sources.length === 0 ? [] : [`from ${sources.join(" ")}`],
  ].join(" ");
}

const TWO: readonly Row[] = [["n1", "10.0.0.1"], ["n2", "10.0.0.2"]];
const BALANCER = {
  loadBalancer: { ingress: [{ ip: "1.2.3.4" }, { ip: "1.2.3.5", ipMode: "Proxy" }] },
};

const CASES: readonly (readonly [
  name: string,
  spec: Partial<ServiceSpec>,
  rows: readonly Row[],
  expected: readonly string[],
])[] = [
  ["ready endpoints", {}, [...TWO, ["n2", "10.0.0.3", "unready"]], ["10.96.0.1:80 -> 1 2"]],
  [
    "endpoints without conditions are ready",
    {},
    [["n1", "10.0.0.1", "unset"]],
    ["10.96.0.1:80 -> 1"],
  ],
  ["headless", { clusterIP: "None" }, TWO, []],
  ["ExternalName", { type: "ExternalName", clusterIP: "" }, [], []],
  ["no ready endpoint", {}, [["n1", "10.0.0.1", "unready"]], ["10.96.0.1:80 -> reject"]],
  [
    "terminating endpoints are used if there are no others",
    {},
    [["n1", "10.0.0.1", "draining"], ["n1", "10.0.0.3", "unready"]],
    ["10.96.0.1:80 -> 1"],
  ],
  [
    "terminating endpoints are not used otherwise",
    {},
    [...TWO, ["n1", "10.0.0.3", "draining"]],
    ["10.96.0.1:80 -> 1 2"],
  ],
  ["internal policy", { internalTrafficPolicy: "Local" }, TWO, ["10.96.0.1:80 -> 1"]],
  [
    "internal policy, no local endpoint",
    { internalTrafficPolicy: "Local" },
    [["n2", "10.0.0.2"]],
    ["10.96.0.1:80 -> drop"],
  ],
  [
    "node port",
    { type: "NodePort", ports: [{ name: "http", port: 80, nodePort: 30080 }] },
    TWO,
    ["10.96.0.1:80 -> 1 2", "node:30080 -> 1 2 masquerade"],
  ],
  [
    "external policy",
    {
      type: "NodePort",
      externalTrafficPolicy: "Local",
      ports: [{ name: "http", port: 80, nodePort: 30080 }],
    },
    TWO,
    ["10.96.0.1:80 -> 1 2", "node:30080 -> 1 2 outside (1)"],
  ],
  [
    "external IPs, without node ports",
    { externalIPs: ["5.6.7.8", "2001:db8::1"] },
    TWO,
    ["10.96.0.1:80 -> 1 2", "5.6.7.8:80 -> 1 2 masquerade"],
  ],
  [
    "load balancer with source ranges",
    { type: "LoadBalancer", loadBalancerSourceRanges: [" 9.9.9.9/8 ", "2001:db8::/32"] },
    TWO,
    ["10.96.0.1:80 -> 1 2", "1.2.3.4:80 -> 1 2 masquerade from 9.0.0.0/8 1.2.3.4/32"],
  ],
  [
    "a source range of all addresses has no effect",
    { type: "LoadBalancer", loadBalancerSourceRanges: ["9.0.0.0/8", "0.0.0.0/0"] },
    TWO,
    ["10.96.0.1:80 -> 1 2", "1.2.3.4:80 -> 1 2 masquerade"],
  ],
  [
    "hints for nodes",
    { trafficDistribution: "PreferSameNode" },
    [["n1", "10.0.0.1", "node:n1"], ["n2", "10.0.0.2", "node:n2"]],
    ["10.96.0.1:80 -> 1"],
  ],
  [
    "hints for zones, none for this node",
    { trafficDistribution: "PreferSameNode" },
    [["n2", "10.0.0.1", "zone:east", "node:n2"], ["n3", "10.0.0.2", "zone:west", "node:n3"]],
    ["10.96.0.1:80 -> 1"],
  ],
  [
    "one endpoint without hints",
    { trafficDistribution: "PreferSameZone" },
    [["n2", "10.0.0.1", "zone:east"], ["n3", "10.0.0.2"]],
    ["10.96.0.1:80 -> 1 2"],
  ],
  [
    "no endpoint for this zone",
    { trafficDistribution: "PreferSameZone" },
    [["n2", "10.0.0.1", "zone:north"], ["n3", "10.0.0.2", "zone:west"]],
    ["10.96.0.1:80 -> 1 2"],
  ],
];

for (const [name, spec, rows, expected] of CASES) {
  Deno.test(`frontends: ${name}`, () => {
    const { frontends } = planOf(spec, rows, BALANCER);
    assert.deepEqual(frontends.map(format), expected);
  });
}

Deno.test("an endpoint in several slices counts once, and is ready if one of them reports it as ready", () => {
  const service = {
    metadata: { namespace: "default", name: "web" },
    spec: { clusterIP: "10.96.0.1", ports: [{ name: "http", port: 80 }] },
  };
  const slices = [
    sliceOf([["n1", "10.0.0.1", "unready"]]),
    sliceOf([["n1", "10.0.0.1"]]),
    sliceOf([["n1", "10.0.0.1", "unready"]]),
  ];
  const [{ targets }] = planService(service, slices, NODE).frontends;
  assert.deepEqual(targets, [{ address: "10.0.0.1", port: 8080 }]);
});

Deno.test("UDP flows to ready and to terminating endpoints are kept", () => {
  const rows: readonly Row[] = [
    ...TWO,
    ["n1", "10.0.0.3", "draining"],
    ["n1", "10.0.0.4", "unready"],
  ];
  const ports = [{ name: "http", port: 53, protocol: "UDP" as const }];
  const service = { metadata: { name: "dns" }, spec: { clusterIP: "10.96.0.1", ports } };
  const [{ serving }] = planService(service, [{ ...sliceOf(rows), ports }], NODE).datagrams;
  assert.deepEqual(serving.map(({ address }) => address), ["10.0.0.1", "10.0.0.2", "10.0.0.3"]);
});

Deno.test("session affinity lasts as long as the Service specifies", () => {
  const seconds = (spec: Partial<ServiceSpec>) => planOf(spec, TWO).frontends[0].affinitySeconds;
  assert.equal(seconds({}), null);
  assert.equal(seconds({ sessionAffinity: "ClientIP" }), 10_800);
  const sessionAffinityConfig = { clientIP: { timeoutSeconds: 5 } };
  assert.equal(seconds({ sessionAffinity: "ClientIP", sessionAffinityConfig }), 5);
});

Deno.test("a load balancer with the policy Local gets the number of local endpoints", () => {
  const spec: Partial<ServiceSpec> = {
    type: "LoadBalancer",
    externalTrafficPolicy: "Local",
    healthCheckNodePort: 31000,
  };
  assert.deepEqual(planOf(spec, TWO).health, { port: 31000, localEndpoints: 1 });
  assert.deepEqual(planOf(spec, [["n1", "10.0.0.1", "draining"]]).health, {
    port: 31000,
    localEndpoints: 0,
  });
  assert.deepEqual(planOf(spec, [["n2", "10.0.0.2"]]).lacksLocal, {
    internal: false,
    external: true,
  });
  assert.equal(planOf({ ...spec, externalTrafficPolicy: "Cluster" }, TWO).health, null);
});

Deno.test("a Service with too many rules keeps ready endpoints at each port, the node's own first", () => {
  const rows = Array.from({ length: 400 }, (_, index): Row => {
    const address = `10.0.${index >> 8}.${index & 255}`;
    return index % 2 === 0 ? ["n2", address, "unready"] : [index === 399 ? "n1" : "n2", address];
  });
  const externalIPs = Array.from({ length: 999 }, (_, i) => `192.0.${i >> 8}.${i & 255}`);
  const { frontends, omitted, ownEndpoints } = planOf({ externalIPs }, rows);
  assert.deepEqual([frontends.length, omitted, ownEndpoints], [1_000, 300, ["10.0.1.143"]]);
  assert.ok(frontends.every(({ targets }) => targets.length === 100));
  assert.equal(planOf({ externalIPs: externalIPs.slice(0, 249) }, rows).omitted, undefined);
});

Deno.test("a load balancer's address serves only the ports that its status lists, if it lists any", () => {
  const ingress = [
    { ip: "1.2.3.4", ports: [{ port: 80, protocol: "TCP" as const }] },
    { ip: "1.2.3.5", ports: [{ port: 81, protocol: "TCP" as const }] },
    { ip: "1.2.3.6", ports: [{ port: 80, protocol: "UDP" as const }] },
    { ip: "1.2.3.7" },
  ];
  const { frontends } = planOf({ type: "LoadBalancer" }, TWO, { loadBalancer: { ingress } });
  assert.deepEqual(frontends.map(({ address }) => address), ["10.96.0.1", "1.2.3.4", "1.2.3.7"]);
});
