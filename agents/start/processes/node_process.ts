/** The steps that `balsa kubelet` and `balsa agent` share: a node whose API server is elsewhere. */
import { nodes } from "../../api/resources.ts";
import { ApiError } from "../../api/status.ts";
import type { PemPair } from "../../pki/certificates.ts";
import type { HttpsClientOptions } from "../../client/https.ts";
import type { KubeletFlags } from "../../flags/kubelet_flags.ts";
import type { NodeSettings } from "../../flags/node_settings.ts";
import { periodsOf } from "../../flags/shutdown_flags.ts";
import { type MachineFacts, readMachine } from "../../kubelet/node/node.ts";
import { reservationProblem, sumReserved } from "../../kubelet/node/reserved.ts";
import { aboutNode, type KubeletListener, listenKubelet } from "../../kubelet/serve/listen.ts";
import type { FoundRuntime } from "../../kubelet/runtime_port.ts";
import { systemClock } from "../../machine/clock.ts";
import { howToStop } from "../../machine/service_manager.ts";
import { StartupError } from "../../machine/startup_error.ts";
import { KUBELET_VERSION } from "../../machine/version.ts";
import { delegateAccess } from "../../runtime/serving/delegated_access.ts";
import { bringUpComponent, type ComponentContext, readKubeconfig } from "./component.ts";
import { checkPods, connectRuntime } from "../node/container_runtime.ts";
import { openNodeImages } from "../node/node_images.ts";
import { checkedNodeName } from "../node/node_name.ts";
import { bootstrapNode } from "../node/join_cluster.ts";
import { checkAddress } from "../listen_address.ts";
import { nodeAddress, watchAddress } from "../machine_address.ts";
import { CertificateMetrics } from "../node/certificates/certificate_metrics.ts";
import { nodeCredentials } from "../node/certificates/client_certificate.ts";
import {
  keepNodeCertificates,
  type KeptCertificates,
} from "../node/certificates/keep_node_certificates.ts";
import { storedServingPair } from "../node/certificates/serving_certificate.ts";
import { addressOf, startNode } from "../node/node_components.ts";
import type { RunningCluster } from "../parts.ts";
import { openClientCa } from "../files/client_ca.ts";
import type { Reloadable } from "../../apiserver/mod.ts";
import { refusalOf, type ServerAdvice } from "./reach_server.ts";
import { followServingFiles, servingPair } from "../files/serving_pair.ts";
import type { StartingNode } from "../node/starting_node.ts";
import { DEFAULT_DOMAIN } from "../node/existing_addons.ts";
import { rejectionLog } from "../../../store/base/rejection_log.ts";

const ACTION = "register nodes";

/** Each command chooses its root directory itself. */
export type NodeFlags = Omit<KubeletFlags, "rootDir">;

/** Settings that depend on the cluster. */
export interface NodeServices extends Pick<StartingNode, "dnsServers" | "guard"> {
  readonly settings: NodeSettings;
  /** Replaces the default of `--cluster-domain`. */
  readonly clusterDomain?: string;
  /** The API server's address for pods; absent = the server that the kubelet connected to first. */
  readonly apiServer?: StartingNode["apiServer"];
}

/** How the process connects to its cluster; `balsa kubelet` sets none of it. */
export interface ClusterAccess {
  readonly connection?: Pick<HttpsClientOptions, "otherServers" | "pingMillis">;
  /** Advice for errors if the cluster is unreachable, or rejects the node. */
  readonly advice?: ServerAdvice;
  /** True to trust the cluster's current CAs, and to renew the node's certificate for a new one. */
  readonly followsAuthority?: boolean;
}

/** A node whose server has responded, and which has started nothing yet. */
export interface ConnectedNode extends ClusterAccess, Pick<KeptCertificates, "name" | "own"> {
  readonly config: NodeFlags;
  readonly context: ComponentContext;
  readonly options: HttpsClientOptions;
  readonly machine: MachineFacts;
}

/**
 * @param start lists the parts of the command, and returns a text for the user
 * Errors: rejects with StartupError.
 */
export async function runNodeProcess(
  config: NodeFlags,
  access: ClusterAccess,
  print: (line: string) => void,
  start: (node: ConnectedNode) => Promise<string>,
): Promise<RunningCluster> {
  checkAddress(config, { address: "--bind-address", port: "--port" });
  const name = checkedNodeName(config.hostnameOverride);
  const { bootstrapKubeconfig, kubeconfig } = config;
  if (bootstrapKubeconfig !== null && kubeconfig !== null) {
    await bootstrapNode(bootstrapKubeconfig, { kubeconfig, name, print });
  }
  const options = { ...await readKubeconfig(kubeconfig), ...access.connection };
  const own = kubeconfig === null ? null : await nodeCredentials(kubeconfig, name, options);
  const machine = readFacts(config);
  return await bringUpComponent({
    name: "kubelet",
    options: own?.options ?? options,
    probe: { resource: nodes, target: { name }, action: ACTION, advice: access.advice },
    start: (context) => start({ ...access, config, context, machine, name, options, own }),
    stop: `${howToStop()}; containers keep running`,
  }, print);
}

/** Errors: rejects with StartupError if the runtime does not respond, and as `checkPods`. */
export async function checkRoot(
  { config, context: { client, log }, name }: ConnectedNode,
  root: string,
): Promise<void> {
  const found = await connectRuntime(config.containerRuntimeEndpoint, root);
  (await checkPods(found, { client, log, name, root })).runtime.close();
}

/** Opens the kubelet's port, and starts the node's components. @returns a text for the user */
export async function startKubelet(
  { advice, config, context, followsAuthority = false, machine, name, options, own }: ConnectedNode,
  { found, root }: { readonly found: FoundRuntime; readonly root: string },
  { apiServer, clusterDomain, dnsServers, guard, settings }: NodeServices,
): Promise<string> {
  const { client } = context;
  const addresses = await chooseAddresses(config, name, context);
  const facts = { ...machine, addresses, externalAddresses: config.nodeExternalIp };
  const names = [...new Set([name, ...addresses, ...config.nodeExternalIp])];
  const metrics = new CertificateMetrics();
  const kept = { name, names, client, root, own, followsAuthority, metrics, ca: options.ca };
  const { listener, ...serving } = await openPort(config, kept, context);
  const series: (() => readonly string[])[] = [() => metrics.lines(Date.now())];
  await startNode(settings, {
    ...context,
    apiServer: apiServer ?? addressOf(options.server),
    dnsServers,
    guard,
    identity: { ...identityOf(config, name), runtime: found.identity, ...serving },
    facts,
    root,
    runtime: found.runtime,
    clusterDomain: domainOf(config, { clusterDomain }),
    cgroups: config,
    images: await openNodeImages(config, found, { ...context, root }),
    podLogsDir: config.podLogsDir,
    ...podSettings(config),
    metrics: () => series.flatMap((lines) => lines()),
    clientOf: () => client,
    serve: (kubelet) => listener.serve(kubelet),
    hasPeers: true,
    servers: () => [...new Set([options.server, ...options.otherServers?.() ?? []])],
    addMetrics: (lines) => void series.push(lines),
  }).catch((error) => {
    throw error instanceof ApiError ? refusalOf(error, ACTION, advice) : error;
  });
  return `${name} listens on port ${listener.port}`;
}

function domainOf(
  { clusterDomain }: NodeFlags,
  found: Pick<NodeServices, "clusterDomain">,
): string {
  return clusterDomain === DEFAULT_DOMAIN ? found.clusterDomain ?? clusterDomain : clusterDomain;
}

/** Listens with the kubelet's certificates, and renews them. */
async function openPort(
  config: NodeFlags,
  { ca, ...kept }: Omit<KeptCertificates, "present"> & { readonly ca: string | undefined },
  context: ComponentContext,
): Promise<{
  readonly listener: KubeletListener;
  readonly port: number;
  readonly servesAsNode: boolean;
}> {
  const { client, log, parts } = context;
  const { followsAuthority, name, names, own, root } = kept;
  const isRotated = config.rotateServerCertificates;
  const stored = isRotated ? await storedServingPair(root, Date.now()) : null;
  // Servers verify an agent by the certificate of its join, unless its flags select another.
  const servesAsNode = followsAuthority && own !== null && !isRotated &&
    config.tlsCertFile === null;
  const pair = servesAsNode ? own.current() : stored ?? await servingPair(config, names);
  const clientCa = followsAuthority || config.clientCaFile !== null
    ? await openClientCa(config.clientCaFile, context)
    : kubeconfigCa(config, ca);
  const listener = await listen(config, pair, { client, log, name, ca: clientCa.initial });
  parts.push({ name: "client CA", stop: clientCa.onReload(listener.trust) });
  parts.push({ name: "server", stop: () => listener.close() });
  parts.push({ name: "TLS files", stop: followServingFiles(config, pair, listener, context) });
  const present = isRotated ? listener.present : null;
  const onRenewal = servesAsNode ? listener.present : undefined;
  const stop = keepNodeCertificates({ ...kept, present, onRenewal }, stored, log);
  parts.push({ name: "certificates", stop });
  return { listener, port: listener.port, servesAsNode };
}

/** Opens the port at which the API server reaches this kubelet. */
async function listen(
  config: NodeFlags,
  pair: PemPair,
  { ca, client, log, name }: Pick<ComponentContext, "client" | "log"> & {
    readonly ca: string;
    readonly name: string;
  },
): Promise<KubeletListener> {
  const access = delegateAccess(client);
  return await listenKubelet({
    ...pair,
    bind: config.address,
    port: config.port,
    clientCa: ca,
    logRejection: rejectionLog(log, () => systemClock.nowMillis()),
    identify: access.identify,
    authorize: (request) => access.allows(request.user, aboutNode(name, request)),
    after: systemClock.after,
  });
}

/** The node's identity, from flags. */
function identityOf(
  { cloudProvider, maxPods, nodeIp: nodeIps, nodeLabels, providerId, registerWithTaints }:
    NodeFlags,
  name: string,
) {
  return {
    name,
    cloud: cloudProvider === "external" ? { nodeIps } : undefined,
    providerId,
    kubeletVersion: KUBELET_VERSION,
    labels: Object.fromEntries(nodeLabels),
    taints: registerWithTaints,
    mostPods: maxPods,
  };
}

/** Settings for pods. */
function podSettings(config: NodeFlags) {
  const { podManifestPath, userNamespacesIdsPerPod: idsPerPod } = config;
  return {
    idsPerPod,
    allowedSysctls: config.allowedUnsafeSysctls,
    shutdownPeriods: periodsOf(config),
    ...(podManifestPath === null ? {} : { staticPods: podManifestPath }),
  };
}

async function chooseAddresses({ nodeIp }: NodeFlags, name: string, context: ComponentContext) {
  if (nodeIp.length > 0) return nodeIp;
  const address = await nodeAddress(name, context);
  context.parts.push(watchAddress(address, context.clock, context.log));
  return [address];
}

/** Errors: throws StartupError if more resources are reserved than the machine has. */
function readFacts({ kubeReserved, systemReserved }: NodeFlags): MachineFacts {
  const machine = readMachine();
  const reserved = sumReserved(kubeReserved, systemReserved);
  const problem = reservationProblem(reserved, machine);
  if (problem !== null) {
    throw new StartupError(problem, "lower --kube-reserved or --system-reserved");
  }
  return { ...machine, reserved };
}

/** Errors: throws StartupError if the kubeconfig has no CA. */
function kubeconfigCa({ kubeconfig }: NodeFlags, ca: string | undefined): Reloadable<string> {
  if (ca !== undefined) return { initial: ca, onReload: () => () => {} };
  throw new StartupError(
    `${kubeconfig ?? "the kubeconfig"} has no certificate-authority`,
    "set a CA file with --client-ca-file",
  );
}
