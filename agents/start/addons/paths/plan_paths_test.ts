/** Tests of the paths that `balsa check` tries, and of its advice. */
import assert from "node:assert/strict";
import type { FirewallFacts } from "../../../addons/network/firewall/host.ts";
import type { Node } from "../../../api/types.ts";
import { planFirewall } from "./plan_firewall.ts";
import { evaluatePaths, type PathFacts, planPaths } from "./plan_paths.ts";

function nodeOf(name: string, address: string, annotations: Record<string, string>): Node {
  const status = { addresses: [{ type: "InternalIP", address }] };
  return { metadata: { name, annotations }, status } as unknown as Node;
}

const TUNNEL = { "balsa.dev/pod-tunnel": "vxlan" };
const OWN = nodeOf("a", "192.0.2.1", { ...TUNNEL, "balsa.dev/dns-server": "192.0.2.1" });
const FACTS: PathFacts = {
  own: OWN,
  pods: [
    { node: OWN, address: null },
    { node: nodeOf("b", "192.0.2.2", TUNNEL), address: "10.42.1.2" },
  ],
  service: { address: "10.96.0.1", port: 443 },
  servers: [{ address: "192.0.2.2", port: 6443 }],
  hasServiceProxy: true,
  addresses: ["192.0.2.1"],
};
const NO_FIREWALL: FirewallFacts = { filter: null, chains: [], changes: [] };

type Facts = Partial<PathFacts & FirewallFacts>;

function check(facts: Facts, error: string | null) {
  const paths = planPaths({ ...FACTS, ...facts });
  return evaluatePaths(paths, paths.filter(({ attempt }) => attempt).map(() => error), {
    ...NO_FIREWALL,
    ...facts,
  });
}

Deno.test("a path that was not tried is not ok", () => {
  const states = (facts: Facts) => check(facts, null).map(({ state }) => state).join();
  assert.equal(states({}), "ok,ok,ok,skipped,ok");
  assert.equal(
    states({ own: nodeOf("a", "192.0.2.1", {}), hasServiceProxy: false }),
    "skipped,ok,skipped,skipped,ok",
  );
  assert.equal(states({ servers: [] }), "ok,skipped,skipped,skipped,ok");
  assert.match(check({ servers: [] }, null)[1].detail, /^not checked: .* --bind-address /);
});

Deno.test("the advice for a failed path depends on its cause", () => {
  const wireguard = nodeOf("a", "192.0.2.1", { "balsa.dev/wireguard-endpoint": "192.0.2.1:5182" });
  const chains = [{ name: "inet filter forward", hook: "forward", knowsPods: false }] as const;
  const table: readonly (readonly [Facts, line: number, advice: RegExp])[] = [
    [{ addresses: ["192.0.2.7"] }, 0, /no longer has that address/],
    [{}, 1, /\(late\): start that server, and allow TCP port 6443/],
    [{}, 4, /\(late\): allow UDP port 8472 between this machine and 192\.0\.2\.2/],
    [{}, 4, /if that machine no longer exists, run kubectl delete node b$/],
    [{ own: wireguard }, 4, /\(late\): allow UDP port 5182 /],
    [{ own: nodeOf("a", "192.0.2.1", {}) }, 4, /--pod-network vxlan/],
    [{ chains }, 4, /insert rule inet filter forward oifname/],
  ];
  for (const [facts, line, advice] of table) {
    assert.match(check(facts, "late")[line].detail, advice);
  }
  assert.deepEqual(planFirewall(NO_FIREWALL), []);
});
