/**
 * The cluster's Services, EndpointSlices and Pods for DNS queries: maintained by informers, indexed
 * at the first query.
 */
import { isTerminalPhase } from "../../api/conditions.ts";
import { formatAddress, parseAddress } from "../../api/ip.ts";
import type { KubeObject } from "../../api/meta.ts";
import type { EndpointSlice, Pod, Service } from "../../api/types.ts";
import type { Change, Watched } from "../../client/informer.ts";
import type { Lister } from "../../client/lister.ts";
import type { ClusterNames } from "./records/plan_answer.ts";
import { type ServiceRecords, serviceRecords } from "./records/service_records.ts";

const SERVICE_NAME = "kubernetes.io/service-name";
const BY_ADDRESS = "dns-address";
const BY_SERVICE = "dns-service";

export interface NameSources {
  readonly services: Watched<Service>;
  readonly slices: Watched<EndpointSlice>;
  readonly pods: Watched<Pod>;
  readonly namespaces: Watched;
}

export function followCluster({ namespaces, pods, services, slices }: NameSources): ClusterNames {
  const known = new Map<string, ServiceRecords | null>();
  const forget = (changes: readonly Change[]) => {
    for (const { object, old } of changes) {
      known.delete(keyOf(object));
      if (old !== undefined) known.delete(keyOf(old));
    }
  };
  services.addIndex(BY_ADDRESS, ({ spec }) => canonical(spec?.clusterIPs ?? []));
  slices.addIndex(BY_SERVICE, (slice) => [keyOf(slice)]);
  slices.addIndex(
    BY_ADDRESS,
    ({ endpoints }) => canonical((endpoints ?? []).flatMap(({ addresses }) => addresses)),
  );
  pods.addIndex(
    BY_ADDRESS,
    ({ status }) => canonical((status?.podIPs ?? []).map(({ ip }) => ip ?? "")),
  );
  services.addHandler(forget);
  slices.addHandler(forget);
  const recordsOf = (key: string): ServiceRecords | null => {
    const kept = known.get(key);
    if (kept !== undefined) return kept;
    const [namespace, name] = key.split("/");
    const service = services.lister.get({ namespace, name });
    // Missing names are not cached: there is no limit to them.
    if (service === undefined) return null;
    const records = serviceRecords(service, slices.lister.byIndex(BY_SERVICE, key));
    known.set(key, records);
    return records;
  };
  return {
    service: (namespace, name) => recordsOf(`${namespace}/${name}`),
    hasNamespace: (name) => namespaces.lister.get({ name }) !== undefined,
    hasPod: (namespace, address) => hasPod(pods.lister, namespace, address),
    servicesAt(address) {
      const own = services.lister.byIndex(BY_ADDRESS, address);
      const found = own.length > 0 ? own : slices.lister.byIndex(BY_ADDRESS, address);
      return [...new Set(found.map(keyOf))].flatMap((key) => recordsOf(key) ?? []);
    },
  };
}

/** The service that an object is, or belongs to. */
function keyOf({ metadata: { labels, name, namespace } }: KubeObject): string {
  return `${namespace}/${labels?.[SERVICE_NAME] ?? name}`;
}

function hasPod(lister: Lister<Pod>, namespace: string, text: string): boolean {
  const [address] = canonical([text]);
  return address !== undefined &&
    lister.byIndex(BY_ADDRESS, address).some(({ metadata, status }) =>
      metadata.namespace === namespace && !isTerminalPhase(status?.phase)
    );
}

function canonical(texts: readonly string[]): string[] {
  return [...new Set(texts)].flatMap((text) => {
    const address = parseAddress(text);
    return address === null ? [] : [formatAddress(address)];
  });
}
