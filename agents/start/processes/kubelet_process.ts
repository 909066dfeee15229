/** `balsa kubelet`: a node of a cluster whose API server is elsewhere and reaches it over HTTPS. */
import { resolve } from "node:path";
import type { KubeletFlags } from "../../flags/kubelet_flags.ts";
import { limitsOf } from "../../flags/limit_flags.ts";
import { hasOwnNetwork } from "../addons/pod_network.ts";
import { connectRuntime } from "../node/container_runtime.ts";
import type { RunningCluster } from "../parts.ts";
import { checkRoot, type NodeServices, runNodeProcess, startKubelet } from "./node_process.ts";

/** Errors: rejects with StartupError. */
export function bringUpKubelet(
  config: KubeletFlags,
  print: (line: string) => void,
): Promise<RunningCluster> {
  return runNodeProcess(config, {}, print, async (node) => {
    const root = resolve(config.rootDir);
    await checkRoot(node, root);
    const found = await connectRuntime(config.containerRuntimeEndpoint, root);
    return await startKubelet(node, { root, found }, await servicesOf(config));
  });
}

async function servicesOf(config: KubeletFlags): Promise<NodeServices> {
  const { clusterDns: dnsServers, networkPolicyKubeconfig: kubeconfig, serviceProxy } = config;
  // As with upstream's kubelet, another network plugin is responsible for its policies.
  const own = await hasOwnNetwork(config) ? config.networkPolicy : "none" as const;
  const networkPolicy = kubeconfig === null ? own : { kubeconfig };
  const settings = { dns: null, networkPolicy, network: config, serviceProxy, ingress: null };
  return {
    settings: { ...settings, oomScoreAdj: config.oomScoreAdj, limits: limitsOf(config) },
    dnsServers,
  };
}
