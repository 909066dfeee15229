/**
 * Tests of agents that serve Ingresses: permissions, addresses in statuses, and the writer of
 * these.
 */
import assert from "node:assert/strict";
import { publishedFor } from "../../addons/ingress/plan/gateway/gateway_addresses.ts";
import type { Gateway } from "../../addons/ingress/plan/gateway/types.ts";
import type { Node } from "../../api/types.ts";
import { type ApiError, forbidden, serviceUnavailable } from "../../api/status.ts";
import type { Client } from "../../client/client.ts";
import { ManualClock } from "../../machine/manual_clock.ts";
import { planServing, startAgentIngress } from "./agent_ingress.ts";

const node = (name: string, address: string, ready = "True") => ({
  metadata: { name, labels: { "balsa.dev/ingress": "true" } },
  status: {
    conditions: [{ type: "Ready", status: ready }],
    addresses: [{ type: "Hostname", address: name }, { type: "InternalIP", address }],
  },
} as unknown as Node);

Deno.test("ready nodes are sorted by name, and the first one writes the statuses", () => {
  const nodes = [node("c", "10.0.0.3"), node("b", "fd00::2"), node("a", "10.0.0.1", "Unknown")];
  const stopped = { ...node("0", "10.0.0.4"), metadata: { name: "0" } };
  assert.deepEqual(planServing([...nodes, stopped]), {
    leader: "b",
    addresses: ["fd00::2", "10.0.0.3"],
    internalAddresses: [],
    nodeAddresses: ["10.0.0.3", "fd00::2", "10.0.0.1", "10.0.0.4"],
  });
  assert.deepEqual(planServing([{ metadata: { name: "new" } } as Node]), {
    leader: undefined,
    addresses: [],
    internalAddresses: [],
    nodeAddresses: [],
  });
});

Deno.test("an external address is published instead of the internal one of its family", () => {
  const { metadata, status } = node("a", "10.0.0.1");
  const addresses = [
    ...status!.addresses!,
    { type: "InternalIP", address: "fd00::1" },
    { type: "ExternalIP", address: "203.0.113.1" },
  ];
  const serving = planServing([{ metadata, status: { ...status, addresses } } as Node]);
  assert.deepEqual(serving.addresses, ["203.0.113.1", "fd00::1"]);
  assert.deepEqual(serving.internalAddresses, ["10.0.0.1"]);
  const gateway = { spec: { addresses: [{ value: "10.0.0.1" }] } } as unknown as Gateway;
  assert.deepEqual(publishedFor(gateway, serving.addresses, serving.internalAddresses), [
    "10.0.0.1",
  ]);
});

Deno.test("the command that lets a node serve is shown once, and not while the server is unavailable", async () => {
  const clock = new ManualClock();
  const printed: string[] = [];
  let error: ApiError = serviceUnavailable("no connection");
  const stop = startAgentIngress({
    httpPort: 80,
    httpsPort: 443,
    accessLog: false,
    idleTimeout: 75,
    trustedProxies: [],
  }, {
    client: { list: () => Promise.reject(error), patch: () => Promise.reject(error) } as Partial<
      Client
    > as Client,
    clock,
    log: (_, message) => assert.fail(message),
    nodeName: "n1",
    addMetrics() {},
    print: (line) => void printed.push(line),
  });
  await clock.advance(12_000);
  assert.deepEqual(printed, []);
  error = forbidden({ group: "", resource: "secrets" }, "", "no");
  await clock.advance(12_000);
  assert.equal(printed.length, 2);
  assert.match(printed[1], /^kubectl create clusterrolebinding balsa:ingress:n1 /);
  await stop();
});
