/** The add-ons of a machine that runs pods, one row each, in the order they start. */
import { join } from "node:path";
import { HeldAddresses } from "../../addons/network/held_addresses.ts";
import { CONFIG_FILE } from "../../addons/network/host.ts";
import { NETWORK_NAME } from "../../addons/network/plan_pod_network.ts";
import { ADDRESSES } from "../../addons/network/stale_sandboxes.ts";
import { MAX_PODS, newNode } from "../../kubelet/node/node.ts";
import { contextOf, type NodeComponent } from "../node/starting_node.ts";
import { endEarlierIngress, startAgentIngress } from "./agent_ingress.ts";
import { isOwnDns, startClusterDns } from "./cluster_dns.ts";
import { startIngress, withIngressPorts } from "./ingress.ts";
import { startNetworkPolicy } from "./network_policy.ts";
import { CNI_DIRECTORY, startPodNetwork } from "./pod_network.ts";
import { stopUnits } from "./traffic/units.ts";
import { startTraffic } from "./traffic/start.ts";
import { serviceUnit } from "../../machine/service_manager.ts";

export const ADDONS_BEFORE_KUBELET: readonly NodeComponent[] = [
  {
    name: "end of an earlier ingress proxy",
    isWanted: ({ ingress }) => ingress === null,
    start: (_, node) => endEarlierIngress(contextOf(node, "ingress")).then(() => () => {}),
  },
  {
    name: "traffic service",
    isWanted: () => serviceUnit() === "balsa-agent",
    async start({ dns, ingress }, node) {
      if (ingress === null && !isOwnDns(dns)) await stopUnits();
      else node.traffic = await startTraffic([node.clusterDomain, ingress], node);
      const feed = node.traffic?.feed;
      void feed?.serve({ ...!isOwnDns(dns) && { dns: null }, ...ingress === null && { ingress } });
      return () => feed?.stop();
    },
  },
  {
    name: "dns",
    isWanted: ({ dns }) => dns !== null,
    start: ({ dns, serviceProxy }, node) => startClusterDns(dns!, serviceProxy !== "none", node),
  },
  {
    name: "network policies",
    isWanted: ({ networkPolicy }) => networkPolicy !== "none",
    async start(settings, node) {
      const context = { ...node, ...contextOf(node, "network-policy") };
      const guarded = await startNetworkPolicy(node.runtime, settings, context);
      node.runtime = guarded.runtime;
      return () => guarded.stop();
    },
  },
  {
    name: "pod network",
    async start({ ingress, network }, node) {
      const object = withIngressPorts(newNode(node.identity, node.facts), ingress);
      const context = {
        ...contextOf(node, "kubelet"),
        proxyClient: node.clientOf("kube-proxy"),
        node: object,
        runtime: node.runtime,
        hasTrafficService: node.traffic !== undefined,
      };
      const { runtime, stop } = await startPodNetwork(network, node.root, context);
      node.runtime = runtime;
      return stop;
    },
  },
  {
    name: "held addresses",
    isWanted: ({ network }) => network.podNetwork !== "none",
    async start({ network }, { clock, identity, log }) {
      const held = new HeldAddresses({
        clock,
        log,
        configFile: join(network.cniConfDir ?? CNI_DIRECTORY, CONFIG_FILE),
        directory: join(ADDRESSES, NETWORK_NAME),
        mostPods: identity.mostPods ?? MAX_PODS,
      });
      await held.whenSynced();
      return () => held.stop();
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
