/**
 * Connections of clients to Services, with the results that every data plane of the service proxy
 * must have.
 */
import type { KubeObject } from "../../agents/api/meta.ts";
import type { ServiceSpec } from "../../agents/api/types.ts";
import { CLIENT_ADDRESS, NODE, type Place, PODS, TCP_PORT, UDP_PORT } from "./service_places.ts";

export const NODE_NAME = "node-1";
export const namespace = "default";
/** The address of masqueraded clients: the node on the pods' bridge. */
export const NODE_FOR_PODS = "10.244.1.1";

type Pod = keyof typeof PODS;
/** `a` is on the node, `b` on another. */
type Endpoints = Partial<Record<Pod, "ready" | "draining">>;

export function serviceOf(name: string, spec: Partial<ServiceSpec>, status?: object): KubeObject {
  const ports = [{ name: "http", port: 80, protocol: "TCP", ...spec.ports?.[0] }];
  return { metadata: { namespace, name }, spec: { type: "ClusterIP", ...spec, ports }, status };
}

export function sliceOf(
  name: string,
  endpoints: Endpoints,
  family: "IPv4" | "IPv6" = "IPv4",
): KubeObject {
  return {
    metadata: { namespace, name, labels: { "kubernetes.io/service-name": name } },
    addressType: family,
    ports: [
      { name: "http", protocol: "TCP", port: TCP_PORT },
      { name: "dns", protocol: "UDP", port: UDP_PORT },
      { name: "signals", protocol: "SCTP", port: TCP_PORT },
    ],
    endpoints: (Object.keys(endpoints) as Pod[]).map((pod) => ({
      addresses: [family === "IPv4" ? PODS[pod].address : PODS[pod].address6],
      nodeName: pod === "a" ? NODE_NAME : "node-2",
      conditions: endpoints[pod] === "ready"
        ? { ready: true }
        : { ready: false, serving: true, terminating: true },
    })),
  };
}

export interface Case {
  readonly name: string;
  readonly spec: Partial<ServiceSpec>;
  readonly status?: object;
  readonly endpoints: Endpoints;
  /** The client's place, the address and port, and all expected responses. */
  readonly connections: readonly (readonly [Place, string, number, readonly string[]])[];
}

export const BOTH: Endpoints = { a: "ready", b: "ready" };

export const CASES: readonly Case[] = [
  {
    name: "cluster-address",
    spec: { clusterIP: "10.96.0.1" },
    endpoints: BOTH,
    connections: [
      ["client", "10.96.0.1", 80, [`a ${NODE_FOR_PODS}`, `b ${NODE_FOR_PODS}`]],
      ["node", "10.96.0.1", 80, [`a ${NODE_FOR_PODS}`, `b ${NODE_FOR_PODS}`]],
      // A pod that connects to itself must see the node's address, or it would reply to itself
      // directly.
      ["a", "10.96.0.1", 80, [`a ${NODE_FOR_PODS}`, `b ${PODS.a.address}`]],
      ["client", "10.96.0.1", 81, ["refused"]],
    ],
  },
  {
    name: "node-port",
    spec: {
      type: "NodePort",
      clusterIP: "10.96.0.2",
      ports: [{ name: "http", port: 80, nodePort: 30080 }],
    },
    endpoints: BOTH,
    connections: [
      ["client", NODE.address, 30080, [`a ${NODE_FOR_PODS}`, `b ${NODE_FOR_PODS}`]],
      // Localhost is left to the node's own programs, here none.
      ["node", "127.0.0.1", 30080, ["refused"]],
    ],
  },
  {
    name: "outside-stays-local",
    spec: {
      type: "NodePort",
      clusterIP: "10.96.0.3",
      externalTrafficPolicy: "Local",
      ports: [{ name: "http", port: 80, nodePort: 30081 }],
    },
    endpoints: BOTH,
    connections: [
      ["client", NODE.address, 30081, [`a ${CLIENT_ADDRESS}`]],
      ["a", NODE.address, 30081, [`a ${NODE_FOR_PODS}`, `b ${PODS.a.address}`]],
      ["node", NODE.address, 30081, [`a ${NODE_FOR_PODS}`, `b ${NODE_FOR_PODS}`]],
    ],
  },
  {
    name: "inside-stays-local",
    spec: { clusterIP: "10.96.0.4", internalTrafficPolicy: "Local" },
    endpoints: BOTH,
    connections: [["b", "10.96.0.4", 80, [`a ${PODS.b.address}`]]],
  },
  {
    name: "nothing-local",
    spec: {
      type: "NodePort",
      clusterIP: "10.96.0.5",
      externalTrafficPolicy: "Local",
      internalTrafficPolicy: "Local",
      ports: [{ name: "http", port: 80, nodePort: 30082 }],
    },
    endpoints: { b: "ready" },
    connections: [
      ["a", "10.96.0.5", 80, ["silent"]],
      ["client", NODE.address, 30082, ["silent"]],
      ["a", NODE.address, 30082, [`b ${PODS.a.address}`]],
    ],
  },
  {
    name: "no-endpoints",
    spec: {
      type: "NodePort",
      clusterIP: "10.96.0.6",
      ports: [{ name: "http", port: 80, nodePort: 30083 }],
    },
    endpoints: {},
    connections: [
      ["client", "10.96.0.6", 80, ["refused"]],
      ["node", "10.96.0.6", 80, ["refused"]],
      ["client", NODE.address, 30083, ["refused"]],
    ],
  },
  {
    name: "only-draining",
    spec: { clusterIP: "10.96.0.7" },
    endpoints: { a: "draining" },
    connections: [["b", "10.96.0.7", 80, [`a ${PODS.b.address}`]]],
  },
  {
    name: "balancer",
    spec: {
      type: "LoadBalancer",
      clusterIP: "10.96.0.8",
      externalIPs: ["10.96.200.1"],
      loadBalancerSourceRanges: ["192.0.2.0/30"],
    },
    status: { loadBalancer: { ingress: [{ ip: "10.96.200.2", ipMode: "VIP" }] } },
    endpoints: { b: "ready" },
    connections: [
      ["client", "10.96.200.1", 80, [`b ${NODE_FOR_PODS}`]],
      ["client", "10.96.200.2", 80, [`b ${NODE_FOR_PODS}`]],
      ["a", "10.96.200.2", 80, ["silent"]],
    ],
  },
];
