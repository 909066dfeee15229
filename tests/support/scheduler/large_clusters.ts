/**
 * Random clusters that are large enough for decisions in lanes: with racks, many pools, images that
 * few or most nodes have, workloads that select their own pods, and any scoring strategy.
 */

import type { NodeRow, PodSpecRow, ProfileConfig } from "../../../scheduler/mod.ts";
import { DEFAULT_PLUGINS, type Requirement, type ScoringStrategy } from "../../../scheduler/mod.ts";
import { type Dice, randomNode, randomSpec } from "./generate.ts";

const MEGABYTE = 2 ** 20;
const HOST = "kubernetes.io/hostname";
const ZONE = "topology.kubernetes.io/zone";
const EXTENDED = ["example.com/gpu", "example.com/fpga", "hugepages-2Mi"];
const WORKLOADS = 30;

/** The common properties of the nodes of one cluster. */
export interface Landscape {
  readonly racks: number;
  readonly pools: number;
  readonly cpus: readonly number[];
  /** Percent of the nodes that lack labels or resources, or share a host name. */
  readonly oddities: number;
}

export function randomLandscape(dice: Dice): Landscape {
  return {
    racks: dice.pick([4, 20, 100]),
    pools: dice.pick([2, 10, 300]),
    cpus: dice.pick([[4000], [3910, 7910, 15_890], [500, 4000, 64_000], [10, 2000, 192_000]]),
    oddities: dice.pick([0, 0, 2, 30]),
  };
}

export function largeNode(dice: Dice, landscape: Landscape, name: string): NodeRow {
  const node = randomNode(dice, name);
  if (dice.chance(landscape.oddities)) {
    return dice.chance(20) ? { ...node, labels: { ...node.labels, [HOST]: "n0" } } : node;
  }
  const pool = `p${dice.roll(landscape.pools)}`;
  const cpuMilli = dice.pick(landscape.cpus);
  const memoryBytes = cpuMilli * dice.pick([2 * MEGABYTE, 4_000_000, 8 * MEGABYTE]);
  const scalars = EXTENDED.filter(() => dice.chance(50))
    .map((name) => ({ name, amount: dice.pick([1, 4, 8]) }));
  const images = [
    { names: ["sidecar"], sizeBytes: 300 * MEGABYTE },
    { names: [`w${dice.roll(WORKLOADS)}`], sizeBytes: (1 + dice.roll(9000)) * MEGABYTE },
    ...node.images,
  ];
  const ownTaint = { key: "pool", value: pool, effect: "PreferNoSchedule" };
  const rack = `r${dice.roll(landscape.racks)}`;
  return {
    ...node,
    labels: { [ZONE]: "a", ...node.labels, [HOST]: name, pool, rack },
    taints: dice.chance(10) ? [ownTaint] : node.taints,
    allocatable: { ...node.allocatable, cpuMilli, memoryBytes, scalars },
    images: images.filter(() => dice.chance(70)),
  };
}

/** @returns a spec whose constraints mostly select the pods of its own workload */
export function largeSpec(dice: Dice, landscape: Landscape): PodSpecRow {
  const spec = randomSpec(dice, dice.chance(85));
  const workload = `w${dice.roll(WORKLOADS)}`;
  const is = (key: string, value: string): Requirement[] => [
    { key, operator: "In", values: [value] },
  ];
  const selector = is("workload", workload);
  const keyOf = () => dice.pick([HOST, HOST, ZONE, "rack", "pool"]);
  const termOf = () => ({
    topologyKey: keyOf(),
    namespaces: [spec.namespace],
    namespaceSelector: null,
    selector: dice.chance(80) ? selector : is("workload", `w${dice.roll(WORKLOADS)}`),
  });
  const weighted = () => ({ weight: dice.pick([1, 50, 100]), term: termOf() });
  const maybe = <T>(percent: number, make: () => T) => dice.chance(percent) ? [make()] : [];
  const spreadOf = () => ({
    maxSkew: 1 + dice.roll(2),
    topologyKey: keyOf(),
    whenUnsatisfiable: dice.pick(["DoNotSchedule", "ScheduleAnyway"] as const),
    selector,
    minDomains: 1,
    nodeAffinityPolicy: dice.pick(["Honor", "Ignore"] as const),
    nodeTaintsPolicy: dice.pick(["Honor", "Ignore"] as const),
  });
  const cpuMilli = dice.pick([spec.requests.cpuMilli, 1000, 1 + dice.roll(6000)]);
  const scalars = EXTENDED.filter(() => dice.chance(12)).map((name) => ({ name, amount: 1 }));
  return {
    ...spec,
    labels: { ...spec.labels, workload },
    requests: { ...spec.requests, cpuMilli, scalars },
    nonzeroCpuMilli: cpuMilli + (cpuMilli === 0 || dice.chance(10) ? 100 : 0),
    requiredNode: dice.chance(2) ? `n${dice.roll(100)}` : "",
    nodeSelector: dice.chance(5) ? { pool: `p${dice.roll(landscape.pools)}` } : spec.nodeSelector,
    images: [workload, ...maybe(50, () => "sidecar"), ...maybe(30, () => spec.images[0])],
    containerCount: 1 + dice.roll(2),
    defaultSpreadSelector: dice.chance(60) ? selector : [],
    spread: [...spec.spread, ...maybe(25, spreadOf), ...maybe(10, spreadOf)],
    requiredAffinity: [...spec.requiredAffinity, ...maybe(8, termOf)],
    requiredAntiAffinity: [...spec.requiredAntiAffinity, ...maybe(15, termOf)],
    preferredAffinity: [...spec.preferredAffinity, ...maybe(15, weighted)],
    preferredAntiAffinity: [...spec.preferredAntiAffinity, ...maybe(30, weighted)],
  };
}

export function randomProfile(dice: Dice): ProfileConfig {
  const resourcesOf = () => {
    const weightOf = dice.chance(50) ? () => 1 : () => 1 + dice.roll(5);
    const more = dice.chance(50) ? [] : ["ephemeral-storage", ...EXTENDED];
    return ["cpu", "memory", ...more.filter(() => dice.chance(70))]
      .map((name) => ({ name, weight: weightOf() }));
  };
  const shape = [0, 1 + dice.roll(98), 100]
    .map((utilization) => ({ utilization, score: dice.roll(11) }));
  const strategy = dice.pick<ScoringStrategy>([
    { type: "LeastAllocated", resources: resourcesOf() },
    { type: "MostAllocated", resources: resourcesOf() },
    { type: "RequestedToCapacityRatio", resources: resourcesOf(), shape },
  ]);
  const scores = DEFAULT_PLUGINS.filter(({ weight }) => weight > 0 && dice.chance(92))
    .map(({ name, weight }) => ({ name, weight: dice.pick([weight, weight, 1 + dice.roll(60)]) }));
  return {
    scores,
    args: {
      NodeResourcesFit: { strategy },
      NodeResourcesBalancedAllocation: { resources: resourcesOf() },
    },
  };
}
