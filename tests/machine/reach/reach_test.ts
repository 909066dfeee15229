/** Tests of who reaches what under the defaults, and of the ways in which an administrator opens a path. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { startBalsa } from "../../system/cluster.ts";
import { systemTest } from "../../system/tools.ts";
import { inside, runOn } from "../../system/two_machines.ts";
import { untilPasses } from "../../until.ts";
import { podOf, policyOf } from "./objects.ts";
import { addressOf, Site, SITE_NEEDS } from "./site.ts";
import { checkTable, reachedBy, type Targets, targetsOf } from "./table.ts";

const DNS = ["DNS at 169.254.20.53", "DNS at the node's address"];
const [OWN_POD, FAR_POD] = ["a pod of the editor's namespace", "another pod, on the other node"];

/** Waits until a source reaches `open`, and none of `closed`. */
function expect(
  site: Site,
  all: Targets,
  source: string,
  { closed = [], open = [] }: Partial<Record<"open" | "closed", string[]>>,
): Promise<void> {
  const targets = Object.fromEntries([...open, ...closed].map((name) => [name, all[name]]));
  return untilPasses(async () => assert.deepEqual(await reachedBy(site, source, targets), open));
}

async function openEgress(site: Site, targets: Targets): Promise<void> {
  const open = ["another port of the node", "the API of `balsa server`"];
  const coreDns = {
    namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": "kube-system" } },
    podSelector: { matchLabels: { "k8s-app": "kube-dns" } },
  };
  const egress = [
    { to: [coreDns], ports: [{ protocol: "UDP", port: 53 }] },
    ...open.map((name) => targets[name]).map(({ address, port }) => ({
      to: [{ ipBlock: { cidr: `${address}/32` } }],
      ports: [{ port }],
    })),
  ];
  await site.apply([policyOf("other/jail", { egress })]);
  const service = { kind: "dns", address: "10.96.0.10", port: 53 } as const;
  await expect(site, { ...targets, service }, "denied pod", {
    open: [...open, ...DNS, "service"],
    closed: ["a public route", OWN_POD],
  });
  await site.apply([policyOf("other/jail")]);
}

async function trustNeighbour(site: Site, targets: Targets): Promise<void> {
  const open = [OWN_POD, "a cluster IP", "the tunnel", "a cluster-local route", ...DNS];
  await site.kubectl(`annotate node b balsa.dev/trusted-sources=${addressOf("neighbour", 4)},lan`);
  await expect(site, targets, "LAN", { open, closed: ["a pod whose ingress is denied"] });
  await expect(site, targets, "outside", { closed: open });
  assert.match(await site.status(), /node b has "lan" in balsa.dev\/trusted-sources/);
  await site.kubectl("annotate node b balsa.dev/trusted-sources-");
}

async function allowAliases(site: Site, targets: Targets): Promise<void> {
  assert.match(await site.status(), /Ingress team\/alias-0 is not fully served: .* ExternalName/);
  await site.kubectl("label namespace team balsa.dev/allow-external-names=true");
  await expect(site, targets, "editor", { open: [FAR_POD] });
  await site.kubectl("label namespace team balsa.dev/allow-external-names-");
}

async function keepProxyPort(site: Site): Promise<void> {
  const on = (node: string) => ({ nodeSelector: { "kubernetes.io/hostname": node } });
  await site.apply([
    podOf("other/waits", on("a"), 80),
    podOf("other/bound", { nodeName: "a" }, 80),
    podOf("other/runs", on("b"), 80),
  ]);
  const state = (name: string) =>
    site.kubectl(`get pod ${name} -n other -o jsonpath={.status.phase},{..message}`);
  await untilPasses(async () => {
    assert.match(await state("waits"), /^Pending,.*didn't have free ports/);
    assert.match(await state("bound"), /^Failed,.*ingress proxy uses port 80/);
    assert.match(await state("runs"), /^Running,/);
  }, 500);
  assert.match(await site.status(), /waits/);
}

async function runAsKubelet(site: Site, targets: Targets): Promise<void> {
  await site.agents.get("b")!.stop();
  const start = () =>
    startBalsa([
      "kubelet",
      "--kubeconfig",
      join(site.directory, "b/kubeconfig"),
      ...site.flagsOf("b"),
    ], inside("b"));
  const binding = await site.kubectl("get clusterrolebinding balsa:agent -o json");
  await site.kubectl("delete clusterrolebinding balsa:agent");
  await assert.rejects(start, /can't enforce NetworkPolicies: .*forbidden[^]*balsa token create/);
  await site.kubectl("create -f -", binding);
  site.agents.set("b", await start());
  await expect(site, targets, "pod", { open: [FAR_POD] });
  await site.apply([policyOf("other/far")]);
  await expect(site, targets, "pod", { open: [OWN_POD], closed: [FAR_POD] });
}

systemTest("the trust model's table is true for IPv4", [...SITE_NEEDS, "ufw"], async (t) => {
  await using site = await Site.start({ family: 4 });
  const targets = await targetsOf(site);
  await t.step("without a firewall", () => checkTable(site));
  await t.step("rules admit DNS, the API and a port of the node", () => openEgress(site, targets));
  await t.step("a trusted source counts as a node", () => trustNeighbour(site, targets));
  await t.step("a label allows ExternalNames", () => allowAliases(site, targets));
  await t.step("a server without an agent reaches pods by a route", async () => {
    await runOn("server", ["ip", "route", "add", "10.42.0.0/16", "via", addressOf("a", 4)]);
    const { proxy: _, ...probe } = targets[OWN_POD];
    assert.deepEqual(await site.probe("server", [probe]), [true]);
  });
  await t.step("with ufw", async () => {
    await site.enableUfw();
    await checkTable(site, { hasFirewall: true });
  });
  await t.step("a host port can't take the proxy's", () => keepProxyPort(site));
  await t.step(
    "balsa kubelet enforces policies, or does not start",
    () => runAsKubelet(site, targets),
  );
});

systemTest("the trust model's table is true for IPv6", SITE_NEEDS, async () => {
  await using site = await Site.start({ family: 6 });
  await checkTable(site);
});
