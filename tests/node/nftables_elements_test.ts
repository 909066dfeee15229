/**
 * Tests of the netlink messages for nftables: two network namespaces get the same Services, one
 * with netlink and one with `nft`, and their rules are compared.
 */
import assert from "node:assert/strict";
import type {
  Frontend,
  NodeNetwork,
  ServiceChanges,
  ServiceRules,
  Target,
} from "../../agents/kube_proxy/data_plane.ts";
import { NftablesDataPlane, openNftables } from "../../agents/kube_proxy/nftables/nft.ts";
import { RuleWriter } from "../../agents/kube_proxy/nftables/rule_writer.ts";
import { nftRunner } from "../../agents/machine/nft.ts";
import { run } from "../system/cluster.ts";
import { must } from "../system/service_network.ts";
import { systemTest } from "../system/tools.ts";

const NODE: NodeNetwork = {
  nodePortBlocks: ["192.0.2.1/32", "2001:db8::1/128"],
  podBlocks: ["10.0.0.0/24", "fd00::/64"],
  serviceBlocks: ["10.96.0.0/16", "fd00:96::/112"],
};

function frontend(more: Partial<Frontend>): Frontend {
  return {
    family: 4,
    address: "10.96.0.1",
    protocol: "TCP",
    port: 80,
    targets: targetsOf("10.0.0.1", "10.0.0.2"),
    outsideTargets: null,
    whenEmpty: "reject",
    masquerade: false,
    affinitySeconds: null,
    sources: [],
    ...more,
  };
}

function targetsOf(...addresses: readonly string[]): readonly Target[] {
  return addresses.map((address, index) => ({ address, port: 8080 + index }));
}

function rulesOf(...frontends: readonly Frontend[]): ServiceRules {
  return {
    frontends,
    clusterAddresses: ["10.96.0.1", "fd00:96::1"],
    ownEndpoints: ["10.0.0.1", "fd00::1"],
  };
}

const SIX = {
  family: 6,
  address: "fd00:96::1",
  targets: targetsOf("fd00::1", "fd00::a:2"),
} as const;
const FIRST: ServiceChanges = new Map([
  [
    "a/all",
    rulesOf(
      frontend({}),
      frontend({ protocol: "UDP", port: 53 }),
      frontend({ protocol: "SCTP", port: 132 }),
      frontend({ address: null, port: 30_080, masquerade: true }),
      frontend(SIX),
      frontend({ ...SIX, address: null, port: 30_080, protocol: "SCTP" }),
    ),
  ],
  [
    "a/empty",
    rulesOf(
      frontend({ port: 81, targets: [] }),
      frontend({ port: 82, targets: [], whenEmpty: "drop" }),
      frontend({ ...SIX, port: 83, targets: [] }),
      frontend({ port: 84, sources: ["9.0.0.0/8"] }),
    ),
  ],
]);
/** The same numbers of endpoints, so that only elements differ. */
const THEN: ServiceChanges = new Map([
  [
    "a/all",
    rulesOf(
      frontend({ targets: targetsOf("10.0.0.9", "10.0.0.2") }),
      frontend({ protocol: "UDP", port: 53, targets: [] }),
      frontend({ protocol: "UDP", port: 54 }),
      frontend({ protocol: "SCTP", port: 132, targets: targetsOf("10.0.0.7", "10.0.0.8") }),
      frontend({ address: null, port: 30_081, masquerade: true }),
      frontend({ ...SIX, targets: targetsOf("fd00::1", "fd00::ffff:1:3") }),
      frontend({ ...SIX, address: null, port: 30_080, protocol: "SCTP" }),
    ),
  ],
]);

systemTest("netlink and nft write the same elements", ["root", "ip", "nft"], async () => {
  const [byText, byBytes] = ["text", "bytes"].map((way) => `balsa${Deno.pid}${way}`);
  try {
    for (const name of [byText, byBytes]) await must(["ip", "netns", "add", name]);
    const runNft = nftRunner(["ip", "netns", "exec", byText]);
    const text = new NftablesDataPlane(new RuleWriter(runNft, null));
    const bytes = openNftables(byBytes);
    for (const plane of [text, bytes]) await plane.replace(NODE, FIRST);
    assert.equal(await readRules(byBytes), await readRules(byText));
    for (const plane of [text, bytes]) await plane.change(THEN);
    const rules = await readRules(byText);
    assert.match(rules, /10\.96\.0\.1 \. 132 \. 0 : 10\.0\.0\.7 \. 8080/);
    assert.equal(await readRules(byBytes), rules);
    // An element that does not exist can't be deleted: the kernel rejects the whole change.
    await must(["ip", "netns", "exec", byBytes, "nft", "flush map ip balsa-proxy tcp-endpoints"]);
    await assert.rejects(
      bytes.change(FIRST),
      { message: "the kernel rejected a netlink request: no such object" },
    );
    await bytes.replace(NODE, FIRST);
    await text.replace(NODE, FIRST);
    assert.equal(await readRules(byBytes), await readRules(byText));
    await bytes.close();
  } finally {
    for (const name of [byText, byBytes]) await run("ip", ["netns", "del", name]);
  }
});

/** Elements in any order, each on a line of its own. */
async function readRules(namespace: string): Promise<string> {
  const { code, stdout, stderr } = await run("ip", [
    "netns",
    "exec",
    namespace,
    "nft",
    "list",
    "ruleset",
  ]);
  assert.equal(code, 0, stderr);
  return stdout.split("\n").flatMap((line) => line.split(/(?<=,) |elements = \{ /))
    .map((line) => line.trim().replace(/,$|\s*\}$/, "")).sort().join("\n");
}
