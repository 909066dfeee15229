/** PURE. Metrics about services, endpoints and ingresses. Source: docs/metrics/service. */
import type { Endpoints, Ingress, IngressBackend, Service } from "../../api/types.ts";
import { created, type Family, info, type Labels, type ObjectSample } from "./families.ts";

export const SERVICE_FAMILIES: readonly Family<Service>[] = [
  info("kube_service_info", "Information about service.", ({ spec }) => ({
    cluster_ip: spec?.clusterIP ?? "",
    external_name: spec?.externalName ?? "",
    external_traffic_policy: spec?.externalTrafficPolicy ?? "",
    load_balancer_ip: spec?.loadBalancerIP ?? "",
  })),
  created("kube_service_created"),
  info("kube_service_spec_type", "Type about service.", ({ spec }) => ({ type: spec?.type ?? "" })),
  {
    name: "kube_service_spec_external_ip",
    help: "Service external ips. One series for each ip.",
    samples: ({ spec }) => (spec?.externalIPs ?? []).map((ip) => [{ external_ip: ip }, 1]),
  },
  {
    name: "kube_service_status_load_balancer_ingress",
    help: "Service load balancer ingress status.",
    samples: ({ status }) =>
      (status?.loadBalancer?.ingress ?? []).map(({ ip = "", hostname = "" }) => [
        { ip, hostname },
        1,
      ]),
  },
];

export const ENDPOINTS_FAMILIES: readonly Family<Endpoints>[] = [
  info("kube_endpoint_info", "Information about endpoint.", () => ({})),
  created("kube_endpoint_created"),
  {
    name: "kube_endpoint_address",
    help: "Information about Endpoint available and non available addresses.",
    samples: ({ subsets = [] }) =>
      subsets.flatMap(({ addresses = [], notReadyAddresses = [], ports = [] }) =>
        ports.flatMap(({ name = "", port, protocol = "TCP" }) => {
          const labels = { port_name: name, port_protocol: protocol, port_number: String(port) };
          const ofReady = (ready: boolean) => ({ ip }: { readonly ip: string }): ObjectSample => [
            { ip, ...labels, ready: String(ready) },
            1,
          ];
          return [...addresses.map(ofReady(true)), ...notReadyAddresses.map(ofReady(false))];
        })
      ),
  },
  {
    name: "kube_endpoint_ports",
    help: "Information about the Endpoint ports.",
    samples: ({ subsets = [] }) =>
      subsets.flatMap(({ ports = [] }) =>
        ports.map(({ name = "", port, protocol = "TCP" }): ObjectSample => [
          { port_name: name, port_protocol: protocol, port_number: String(port) },
          1,
        ])
      ),
  },
];

function backendLabels({ service, resource }: IngressBackend): Labels {
  if (service !== undefined) {
    const { name = "", number } = service.port ?? {};
    return { service_name: service.name, service_port: name || String(number ?? "") };
  }
  return {
    resource_api_group: resource?.apiGroup ?? "",
    resource_kind: resource?.kind ?? "",
    resource_name: resource?.name ?? "",
  };
}

export const INGRESS_FAMILIES: readonly Family<Ingress>[] = [
  info("kube_ingress_info", "Information about ingress.", ({ metadata, spec }) => ({
    ingressclass: spec?.ingressClassName ??
      metadata.annotations?.["kubernetes.io/ingress.class"] ?? "_default",
  })),
  created("kube_ingress_created"),
  {
    name: "kube_ingress_path",
    help: "Ingress host, paths and backend service information.",
    samples: ({ spec }) =>
      (spec?.rules ?? []).flatMap(({ host = "", http }) =>
        (http?.paths ?? []).map(({ path = "", pathType, backend }): ObjectSample => [
          { host, path, path_type: pathType, ...backendLabels(backend) },
          1,
        ])
      ),
  },
  {
    name: "kube_ingress_tls",
    help: "Ingress TLS host and secret information.",
    samples: ({ spec }) =>
      (spec?.tls ?? []).flatMap(({ hosts = [], secretName = "" }) =>
        hosts.map((host): ObjectSample => [{ tls_host: host, secret: secretName }, 1])
      ),
  },
];
