import assert from "node:assert/strict";
import { MemoryApi } from "../../../tests/fakes/memory_api.ts";
import { PROXY_ANNOTATION, PROXY_KIND } from "../../addons/network/node_facts.ts";
import { POD_DNS_ADDRESS } from "../../api/dns_server.ts";
import { namespaces, nodes, pods } from "../../api/resources.ts";
import { networkPolicies } from "../../api/rows/networking.ts";
import { ManualClock } from "../../machine/manual_clock.ts";
import { checkEgressToDns } from "./closed_dns.ts";

const DATABASE = { to: [{ podSelector: { matchLabels: { app: "db" } } }] };
const UDP_53 = [{ protocol: "UDP", port: 53 }];
const COREDNS = {
  to: [{
    namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": "kube-system" } },
    podSelector: { matchLabels: { "k8s-app": "kube-dns" } },
  }],
  ports: UDP_53,
};

/**
 * @param egress the rules of each policy, by its name
 * @returns the policies that the refusal names; null if the upgrade continues
 */
async function refused(
  egress: Record<string, object[]>,
  { app = "web", hasOwnNetwork = true, phase = "Running", spec = {} } = {},
): Promise<string | null> {
  const client = new MemoryApi(new ManualClock()).client();
  for (const name of ["shop", "kube-system"]) {
    const labels = { "kubernetes.io/metadata.name": name };
    await client.create(namespaces, { metadata: { name, labels } });
  }
  const annotations = { [PROXY_ANNOTATION]: hasOwnNetwork ? PROXY_KIND : "" };
  await client.create(nodes, {
    metadata: { name: "n1", annotations },
    spec: { podCIDR: "10.42.0.0/24", podCIDRs: ["10.42.0.0/24"] },
  });
  await client.create(pods, {
    metadata: { namespace: "shop", name: "web", labels: { app } },
    spec: { nodeName: "n1", ...spec },
    status: { phase, podIPs: [{ ip: "10.42.0.5" }] },
  });
  for (const [name, rules] of Object.entries(egress)) {
    await client.create(networkPolicies, {
      metadata: { namespace: "shop", name },
      spec: {
        podSelector: { matchLabels: { app: "web" } },
        policyTypes: ["Egress"],
        egress: rules,
      },
    });
  }
  return await checkEgressToDns(client).then(() => null, ({ message }) => message.split(": ")[1]);
}

Deno.test("an upgrade stops at the policies of a pod that may connect, but not to DNS", async () => {
  assert.equal(await refused({ deny: [], db: [DATABASE] }), "shop/db");
  assert.equal(
    await refused({ db: [{ ...DATABASE, ports: UDP_53 }], https: [{ ports: [{ port: 443 }] }] }),
    "shop/db shop/https",
  );
  assert.equal(await refused({ tcp: [{ ports: [{ port: 53 }] }] }), "shop/tcp");
  const spec = { dnsPolicy: "None", dnsConfig: { nameservers: [POD_DNS_ADDRESS] } };
  assert.equal(await refused({ db: [DATABASE] }, { spec }), "shop/db");
});

Deno.test("an upgrade continues if any policy of the pod allows DNS", async () => {
  const rules = [COREDNS, { ports: UDP_53 }, {}, { to: [{ ipBlock: { cidr: "10.42.0.0/16" } }] }];
  for (const rule of rules) assert.equal(await refused({ db: [DATABASE], dns: [rule] }), null);
});

Deno.test("an upgrade continues if no pod loses the names that it can use", async () => {
  assert.equal(await refused({ deny: [] }), null);
  const cases = [
    { app: "other" },
    { phase: "Succeeded" },
    { hasOwnNetwork: false },
    { spec: { dnsPolicy: "Default" } },
    { spec: { hostNetwork: true } },
  ];
  for (const one of cases) assert.equal(await refused({ db: [DATABASE] }, one), null);
});
