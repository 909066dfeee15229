/** Tests of the selection of stale UDP entries in the conntrack table, and of its parser. */
import assert from "node:assert/strict";
import { parseFlows } from "./conntrack.ts";
import { planStaleFlows } from "./plan_stale_flows.ts";

const TABLE = `
udp      17 29 src=10.0.0.9 dst=10.96.0.10 sport=4000 dport=53 src=10.0.0.1 dst=10.0.0.9 sport=53 dport=4000 mark=0 use=1
udp      17 29 src=10.0.0.8 dst=10.96.0.10 sport=4000 dport=53 [UNREPLIED] src=10.0.0.7 dst=10.0.0.8 sport=53 dport=4000 mark=0 use=1
udp      17 29 src=10.0.0.5 dst=10.96.0.10 sport=4001 dport=53 src=10.0.0.7 dst=10.0.0.5 sport=53 dport=4001 mark=0 use=1
udp      17 29 src=10.0.0.5 dst=10.96.0.11 sport=4001 dport=53 [UNREPLIED] src=10.96.0.11 dst=10.0.0.5 sport=53 dport=4001 mark=0 use=1
udp      17 29 src=9.9.9.9 dst=192.0.2.1 sport=4001 dport=30053 src=10.0.0.7 dst=10.0.0.5 sport=53 dport=4001 mark=0 use=1
udp      17 29 src=10.0.0.5 dst=8.8.8.8 sport=4001 dport=30053 src=8.8.8.8 dst=10.0.0.5 sport=30053 dport=4001 mark=0 use=1
conntrack v1.4.7 (conntrack-tools): 6 flow entries have been shown.
`;

Deno.test("conntrack entries for removed endpoints, or without address translation, are stale", () => {
  const serving = [{ address: "10.0.0.1", port: 53 }];
  const stale = planStaleFlows(
    parseFlows(TABLE, 4),
    [
      { address: "10.96.0.10", port: 53, family: 4, serving },
      { address: "10.96.0.11", port: 53, family: 4, serving },
      { address: null, port: 30053, family: 4, serving },
    ],
    ["192.0.2.1/32"],
  );
  assert.deepEqual(stale.map(({ original, reply }) => `${original.address} ${reply.address}`), [
    "10.96.0.10 10.0.0.7",
    "10.96.0.11 10.96.0.11",
    "192.0.2.1 10.0.0.7",
  ]);
});

Deno.test("conntrack entries of a Service without endpoints are stale", () => {
  const service = { address: "10.96.0.10", port: 53, family: 4 as const, serving: [] };
  const stale = planStaleFlows(parseFlows(TABLE, 4), [service], []);
  assert.deepEqual(stale.map(({ reply }) => reply.address), ["10.0.0.1", "10.0.0.7"]);
});

Deno.test("a conntrack entry without replies is stale if it lacks its Service's masquerading", () => {
  const entry = (client: string, state: string, replyTo: string): string =>
    `udp 17 29 src=${client} dst=192.0.2.1 sport=4000 dport=30053 ${state} ` +
    `src=10.0.0.1 dst=${replyTo} sport=53 dport=4000\n`;
  const table = entry("192.0.2.7", "[UNREPLIED]", "192.0.2.7") +
    entry("192.0.2.8", "[UNREPLIED]", "10.0.1.0") + entry("192.0.2.9", "", "192.0.2.9");
  const clientsOf = (masquerade: boolean, endpoint: string): (string | undefined)[] => {
    const serving = [{ address: endpoint, port: 53 }];
    const service = { address: null, port: 30053, family: 4, serving, masquerade } as const;
    return planStaleFlows(parseFlows(table, 4), [service], ["192.0.2.1/32"])
      .map(({ waitingClient }) => waitingClient);
  };
  assert.deepEqual(clientsOf(true, "10.0.0.1"), ["192.0.2.7"]);
  assert.deepEqual(clientsOf(false, "10.0.0.1"), []);
  // The flows of all clients to a removed endpoint are deleted together.
  assert.deepEqual(clientsOf(true, "10.0.0.2"), [undefined]);
});
