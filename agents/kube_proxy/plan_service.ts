/**
 * PURE. Converts a Service and its EndpointSlices to this node's frontends.
 * Source: pkg/proxy/serviceport.go and pkg/proxy/nftables/proxier.go (v1.36).
 */
import { firstOf, formatAddress, parseAddress, parseBlock } from "../api/ip.ts";
import type { Service, ServicePort } from "../api/types.ts";
import type { EndpointSlice } from "../api/types.ts";
import type { Family, Frontend, ServiceRules, Target } from "./data_plane.ts";
import {
  chooseEndpoints,
  type EndpointChoice,
  endpointsOf,
  type NodePlace,
  type ServiceEndpoint,
} from "./plan_endpoints.ts";
import type { DatagramService } from "./plan_stale_flows.ts";

const FAMILIES: readonly Family[] = [4, 6];
const AFFINITY_SECONDS = 10_800;

/** A port for health checks of load balancers, which reports whether this node has endpoints. */
export interface ServiceHealth {
  readonly port: number;
  readonly localEndpoints: number;
}

export interface ServicePlan extends ServiceRules {
  readonly health: ServiceHealth | null;
  /** Its UDP ports, of which the kernel may have old flows. */
  readonly datagrams: readonly DatagramService[];
  /** True if a traffic policy restricts traffic to this node, which has no endpoint. */
  readonly lacksLocal: { readonly internal: boolean; readonly external: boolean };
}

const NOTHING: ServicePlan = {
  frontends: [],
  clusterAddresses: [],
  ownEndpoints: [],
  health: null,
  datagrams: [],
  lacksLocal: { internal: false, external: false },
};

/** Headless services and names of other hosts need no rules: DNS is all they are. */
export function planService(
  service: Service,
  slices: readonly EndpointSlice[],
  node: NodePlace,
): ServicePlan {
  const { type, clusterIP = "" } = service.spec ?? {};
  if (type === "ExternalName" || clusterIP === "" || clusterIP === "None") return NOTHING;
  const frontends: Frontend[] = [];
  const datagrams: DatagramService[] = [];
  const own = new Set<string>();
  const local = new Set<string>();
  const lacksLocal = { internal: false, external: false };
  const wantsLocal = policies(service);
  const clusterAddresses = FAMILIES.map((family) => addressesOf(service, family));
  const [primary] = clusterAddresses[clusterIP.includes(":") ? 1 : 0];
  for (const [index, family] of FAMILIES.entries()) {
    const [clusterAddress] = clusterAddresses[index];
    if (clusterAddress === undefined) continue;
    for (const port of service.spec?.ports ?? []) {
      const endpoints = endpointsOf(slices, { port, family, node });
      const choice = chooseEndpoints(endpoints, node);
      const offered = portFrontends(service, { port, family, clusterAddress, choice });
      frontends.push(...offered);
      if (port.protocol === "UDP") {
        const serving = endpoints.filter((one) => one.isReady || one.isDraining).map(targetOf);
        datagrams.push(...offered.map(({ address, port }) => ({ address, port, family, serving })));
      }
      for (const one of endpoints) if (one.isHere) own.add(one.address);
      if (clusterAddress === primary) {
        for (const one of choice.local) if (one.isReady) local.add(one.address);
      }
      const lacks = choice.local.length === 0 && choice.cluster.length > 0;
      lacksLocal.internal ||= lacks && wantsLocal.internal;
      lacksLocal.external ||= lacks && wantsLocal.external;
    }
  }
  const { healthCheckNodePort: port = 0 } = service.spec ?? {};
  return {
    frontends,
    clusterAddresses: clusterAddresses.flat(),
    ownEndpoints: [...own],
    datagrams,
    health: port > 0 && type === "LoadBalancer" && wantsLocal.external
      ? { port, localEndpoints: local.size }
      : null,
    lacksLocal,
  };
}

/** For traffic that must stay on the node where it arrived. */
function policies(
  { spec = {} }: Service,
): { readonly internal: boolean; readonly external: boolean } {
  const { type, externalIPs = [], internalTrafficPolicy, externalTrafficPolicy } = spec;
  const isOpen = type === "NodePort" || type === "LoadBalancer" || externalIPs.length > 0;
  return {
    internal: internalTrafficPolicy === "Local",
    external: isOpen && externalTrafficPolicy === "Local",
  };
}

interface PortOf {
  readonly port: ServicePort;
  readonly family: Family;
  readonly clusterAddress: string;
  readonly choice: EndpointChoice;
}

function portFrontends(
  service: Service,
  { port, family, clusterAddress, choice }: PortOf,
): readonly Frontend[] {
  const { spec = {}, status } = service;
  const wantsLocal = policies(service);
  const cluster = choice.cluster.map(targetOf);
  const local = choice.local.map(targetOf);
  const isKept = spec.sessionAffinity === "ClientIP";
  const common = {
    family,
    protocol: port.protocol ?? "TCP",
    port: port.port,
    affinitySeconds: isKept
      ? spec.sessionAffinityConfig?.clientIP?.timeoutSeconds ?? AFFINITY_SECONDS
      : null,
    sources: [],
  } as const;
  const inside: Frontend = {
    ...common,
    address: clusterAddress,
    targets: wantsLocal.internal ? local : cluster,
    outsideTargets: null,
    // Endpoints on other nodes exist, but must not be used.
    whenEmpty: cluster.length > 0 ? "drop" : "reject",
    masquerade: false,
  };
  const outside = {
    ...common,
    targets: cluster,
    outsideTargets: wantsLocal.external ? local : null,
    whenEmpty: "reject",
    masquerade: !wantsLocal.external,
  } as const;
  const balancers = (status?.loadBalancer?.ingress ?? []).filter(({ ipMode }) => ipMode !== "Proxy")
    .map(({ ip = "" }) => ip);
  const sources = sourcesOf(spec.loadBalancerSourceRanges ?? [], family);
  const frontends: Frontend[] = [inside];
  for (const address of canonical(spec.externalIPs ?? [], family)) {
    frontends.push({ ...outside, address });
  }
  for (const address of canonical(spec.type === "LoadBalancer" ? balancers : [], family)) {
    // A node that reaches the address over its own interface has it as its source.
    const isOwn = `${address}/${family === 4 ? 32 : 128}`;
    frontends.push({ ...outside, address, sources: sources.length > 0 ? [...sources, isOwn] : [] });
  }
  if (port.nodePort) frontends.push({ ...outside, address: null, port: port.nodePort });
  return frontends;
}

function targetOf({ address, port }: ServiceEndpoint): Target {
  return { address, port };
}

function addressesOf({ spec = {} }: Service, family: Family): readonly string[] {
  const { clusterIP = "", clusterIPs = [clusterIP] } = spec;
  return canonical(clusterIPs, family);
}

/** Addresses of one family, each once and in its one form. */
function canonical(texts: readonly string[], family: Family): readonly string[] {
  if (texts.length === 0) return [];
  const parsed = texts.map((text) => parseAddress(text));
  const ours = parsed.filter((address) => address !== null && address.family === family);
  return [...new Set(ours.map((address) => formatAddress(address!)))];
}

/** A block of everything lets all in, as if there were none. Old objects have spaces in them. */
function sourcesOf(ranges: readonly string[], family: Family): readonly string[] {
  const blocks = ranges.map((range) => parseBlock(range.trim()))
    .filter((block) => block !== null).filter((block) => block.family === family);
  if (blocks.some(({ prefixLength }) => prefixLength === 0)) return [];
  return blocks.map((block) => `${formatAddress(firstOf(block))}/${block.prefixLength}`);
}
