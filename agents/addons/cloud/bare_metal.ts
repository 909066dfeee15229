/**
 * The provider for machines without a cloud: LoadBalancer Services get the nodes' addresses, or an
 * address of a pool that one node at a time announces (`network/announce/`).
 */
import { isConditionTrue } from "../../api/conditions.ts";
import { formatAddress, parseAddress } from "../../api/ip.ts";
import type { LoadBalancerIngress, Node, Service } from "../../api/types.ts";
import type { AddressRange } from "./address_range.ts";
import type { BalancerRequest, CloudProvider } from "./provider.ts";

const NAME = "bare-metal";

/**
 * @param pool addresses for Services; empty = every ready node serves all Services at its own
 *   addresses
 */
export function bareMetal(pool: readonly AddressRange[]): CloudProvider {
  /** Addresses by the Service's uid, until they are in the status of the Service. */
  const given = new Map<string, readonly string[]>();
  return {
    name: NAME,
    instances: {
      // The kubelet knows the machine's addresses, and there is no other source.
      find: (node) =>
        Promise.resolve({ providerId: `${NAME}://${node.metadata.name}`, addresses: [] }),
    },
    balancers: {
      ensure(request) {
        return settle(() => {
          const addresses = pool.length === 0
            ? nodeAddresses(request)
            : poolAddresses(request, pool, given);
          given.set(request.service.metadata.uid ?? "", addresses);
          return addresses.map((ip): LoadBalancerIngress => ({ ip, ipMode: "VIP" }));
        });
      },
      release({ metadata: { uid = "" } }) {
        given.delete(uid);
        return Promise.resolve();
      },
    },
  };
}

/** Turns exceptions into rejections, as callers expect. */
function settle<T>(work: () => T): Promise<T> {
  return new Promise((resolve) => resolve(work()));
}

function familiesOf({ spec }: Service): readonly (4 | 6)[] {
  return (spec.ipFamilies ?? ["IPv4"]).map((family) => family === "IPv6" ? 6 : 4);
}

function addressesOf({ status }: Service): readonly string[] {
  return (status?.loadBalancer?.ingress ?? []).flatMap(({ ip }) => ip ?? []);
}

/** Errors: throws if another Service has one of the ports on the same addresses. */
function nodeAddresses({ service, nodes, others }: BalancerRequest): readonly string[] {
  for (const { port, protocol = "TCP" } of service.spec.ports ?? []) {
    const other = others.find(({ spec, status }) =>
      (status?.loadBalancer?.ingress?.length ?? 0) > 0 &&
      spec.ports?.some((one) => one.port === port && (one.protocol ?? "TCP") === protocol)
    );
    if (other !== undefined && addressesOf(service).length === 0) {
      const { namespace, name } = other.metadata;
      throw new Error(
        `port ${port}/${protocol} of the nodes is already used by ${namespace}/${name}`,
      );
    }
  }
  const families = familiesOf(service);
  return nodes.filter(isReady).flatMap((node) =>
    families.flatMap((family) => addressOf(node, family) ?? [])
  );
}

function isReady({ status }: Node): boolean {
  return isConditionTrue(status?.conditions, "Ready");
}

/** The address at which clients reach a node: the external one if there is one. */
function addressOf({ status }: Node, family: 4 | 6): string | undefined {
  const own = (status?.addresses ?? []).filter(({ address }) =>
    parseAddress(address)?.family === family
  );
  return ["ExternalIP", "InternalIP"]
    .map((wanted) => own.find(({ type }) => type === wanted)?.address)
    .find((address) => address !== undefined);
}

/** Errors: throws if no address is free, or the requested one is not available. */
function poolAddresses(
  { service, others }: BalancerRequest,
  pool: readonly AddressRange[],
  given: ReadonlyMap<string, readonly string[]>,
): readonly string[] {
  const taken = new Set([
    ...others.flatMap(addressesOf),
    ...others.flatMap(({ metadata }) => given.get(metadata.uid ?? "") ?? []),
  ]);
  const isFree = (text: string) => {
    const address = parseAddress(text);
    return address !== null && !taken.has(text) &&
      pool.some(({ family, first, last }) =>
        family === address.family && address.bits >= first && address.bits <= last
      );
  };
  const requested = service.spec.loadBalancerIP;
  if (requested) {
    if (isFree(requested)) return [requested];
    throw new Error(`${requested} is ${taken.has(requested) ? "already used" : "not in the pool"}`);
  }
  const kept = [...addressesOf(service), ...given.get(service.metadata.uid ?? "") ?? []];
  return familiesOf(service).map((family) => {
    const own = kept.find((one) => parseAddress(one)?.family === family && isFree(one));
    const address = own ?? firstFree(pool.filter((range) => range.family === family), taken);
    if (address === null) throw new Error(`the pool has no free IPv${family} address`);
    return address;
  });
}

function firstFree(ranges: readonly AddressRange[], taken: ReadonlySet<string>): string | null {
  for (const { family, first, last } of ranges) {
    for (let bits = first; bits <= last; bits++) {
      const text = formatAddress({ family, bits });
      if (!taken.has(text)) return text;
    }
  }
  return null;
}
