/** PURE. Routes that only the cluster's members can use, such as Knative's. */
import type { Planned } from "./plan_ingress.ts";

/** True for the name of a Service, which only the cluster's DNS resolves. */
export function isClusterHost(host: string, domain = "cluster.local"): boolean {
  const name = host.toLowerCase();
  return [".svc", ".svc.cluster.local", `.svc.${domain}`].some((suffix) => name.endsWith(suffix));
}

/** Covers all hosts of an Ingress, because the short form `web.shop` looks like a public name. */
export function withClusterLocal(planned: Planned, domain?: string): Planned {
  const hosts = planned.routes.map(({ host }) => host);
  const local = hosts.find((host) => isClusterHost(host, domain));
  if (local === undefined) return planned;
  const routes = planned.routes.map((route) => ({ ...route, isClusterLocal: true }));
  const message =
    `${local} is a name of the cluster, so all hosts of this Ingress are served only ` +
    "to pods and nodes; give public hosts an Ingress of their own";
  const hasOthers = hosts.some((host) => !isClusterHost(host, domain));
  const problems = [...planned.problems, ...hasOthers ? [{ reason: "ClusterLocal", message }] : []];
  return { ...planned, routes, problems };
}
