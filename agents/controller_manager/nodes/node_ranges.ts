/**
 * PURE. The cluster's pod CIDRs for nodes, and their validation.
 * Source: cmd/kube-controller-manager/app/core.go, pkg/controller/nodeipam (v1.36).
 */
import { contains, parseBlock } from "../../api/ip.ts";
import { BlockPool, sizeProblem } from "./block_pool.ts";

/** Named as kube-controller-manager's flags. */
export interface NodeRangesConfig {
  /** One range, or one of each family. */
  readonly clusterCidrs: readonly string[];
  /** Prefix length of a node's range. Defaults: 24 and 64. */
  readonly maskSizeIpv4?: number;
  readonly maskSizeIpv6?: number;
  /** Ranges of services, never given to nodes. */
  readonly serviceCidrs?: readonly string[];
}

/** @returns the problems with the ranges; empty = none */
export function rangeProblems(config: NodeRangesConfig): readonly string[] {
  const ranges = config.clusterCidrs.map((text) => ({ text, block: parseBlock(text) }));
  const wrong = ranges.find(({ block }) => block === null);
  if (wrong !== undefined) return [`${wrong.text} is not a range such as 10.42.0.0/16`];
  const families = ranges.map(({ block }) => block!.family);
  if (families.length === 0 || families.length !== new Set(families).size) {
    return ["there must be one range, or one of IPv4 and one of IPv6"];
  }
  const services = (config.serviceCidrs ?? []).map((text) => ({ text, block: parseBlock(text)! }));
  const problems = ranges.map(({ text, block }) => {
    const taken = services.find((one) =>
      one.block.prefixLength <= block!.prefixLength && contains(one.block, block!)
    );
    if (taken !== undefined) return `${text} lies in the range of Services, ${taken.text}`;
    return sizeProblem(block!, maskSize(config, block!.family));
  });
  return problems.filter((problem) => problem !== null);
}

function maskSize({ maskSizeIpv4 = 24, maskSizeIpv6 = 64 }: NodeRangesConfig, family: 4 | 6) {
  return family === 4 ? maskSizeIpv4 : maskSizeIpv6;
}

/** Errors: throws for ranges with `rangeProblems`. */
export function poolsOf(config: NodeRangesConfig): readonly BlockPool[] {
  return config.clusterCidrs.map((text) => {
    const range = parseBlock(text)!;
    const pool = new BlockPool(range, maskSize(config, range.family));
    for (const services of config.serviceCidrs ?? []) pool.occupy(parseBlock(services)!);
    return pool;
  });
}
