/** The add-ons of a machine that runs pods, one row each, in the order they start. */
import { machineAddress, newNode } from "../../kubelet/node/node.ts";
import { contextOf, type NodeComponent, type StartingNode } from "../node/starting_node.ts";
import { startAgentIngress } from "./agent_ingress.ts";
import { startClusterDns } from "./cluster_dns.ts";
import { startIngress } from "./ingress.ts";
import { guardByKubeconfig, startNetworkPolicy } from "./network_policy.ts";
import { startPodNetwork } from "./pod_network.ts";

export const ADDONS_BEFORE_KUBELET: readonly NodeComponent[] = [
  {
    name: "dns",
    isWanted: ({ dns }) => dns !== null,
    async start({ dns }, node) {
      const context = { ...node, nodeName: node.identity.name, nodeAddress: dnsAddressOf(node) };
      const started = await startClusterDns(dns!, node.clusterDomain, context);
      node.dnsServers = started.servers;
      node.print(started.detail);
      return () => started.stop();
    },
  },
  {
    name: "network policies",
    isWanted: ({ networkPolicy }) => networkPolicy !== "none",
    async start({ networkPolicy }, node) {
      const context = contextOf(node, "network-policy");
      const guarded = typeof networkPolicy === "string"
        ? await startNetworkPolicy(node.runtime, context)
        : await guardByKubeconfig(node.runtime, networkPolicy.kubeconfig, { ...node, ...context });
      node.runtime = guarded.runtime;
      guarded.problems.forEach(node.print);
      return () => guarded.stop();
    },
  },
  {
    name: "pod network",
    start: ({ network }, node) => {
      const object = newNode(node.identity, node.facts);
      const context = { ...contextOf(node, "kubelet"), node: object, runtime: node.runtime };
      return startPodNetwork(network, node.root, context);
    },
  },
];

export const ADDONS_AFTER_KUBELET: readonly NodeComponent[] = [
  {
    name: "ingress",
    isWanted: ({ ingress }) => ingress !== null,
    async start({ ingress }, node) {
      const context = { ...node, ...contextOf(node, "ingress") };
      if (node.hasPeers) return startAgentIngress(ingress!, context);
      const published = { addresses: node.facts.addresses, isLeading: () => true };
      const started = await startIngress(ingress!, { ...context, published });
      return () => started.stop();
    },
  },
];

/** An address of `--node-ip` can be one that a router translates. */
function dnsAddressOf({ facts }: StartingNode): string {
  const own = Deno.networkInterfaces().map(({ address }) => address);
  const usable = facts.addresses.filter((one) => own.includes(one) && !one.startsWith("127."));
  // Pods have IPv4 addresses by default.
  return usable.find((one) => !one.includes(":")) ?? machineAddress();
}
