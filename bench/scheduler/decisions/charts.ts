/** Pod specs with the sizes and constraints of published Helm charts, as in `bench charts`. */
import { EMPTY_SPEC } from "../../../scheduler/mod.ts";
import type {
  Labels,
  NodeTerm,
  PodSpecRow,
  PodTerm,
  Requirement,
  Resources,
} from "../../../scheduler/mod.ts";

export const HOST = "kubernetes.io/hostname";
export const ZONE = "topology.kubernetes.io/zone";
export const POOL = "pool";
export const MIB = 2 ** 20;

/** Milli-CPU and MiB of the main container. */
const SIZES = [[0, 0], [100, 128], [250, 256], [500, 512], [500, 1024], [1000, 2048], [2000, 4096]];

/** The same numbers in every run. */
export class Dice {
  #state = 1;

  below(count: number): number {
    this.#state = Math.imul(this.#state, 1664525) + 1013904223 >>> 0;
    return Math.floor(this.#state / 2 ** 32 * count);
  }

  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)];
  }

  /** @returns the index of one of the weights */
  weighted(...weights: readonly number[]): number {
    let left = this.below(weights.reduce((a, b) => a + b));
    return weights.findIndex((weight) => (left -= weight) < 0);
  }
}

export interface Chart {
  readonly spec: PodSpecRow;
  /** Its number of replicas, relative to other charts. */
  readonly weight: number;
  /** The node pools on which it runs. */
  readonly pools: readonly string[];
  readonly imageBytes: number;
}

/** How all charts of a cluster differ from the usual ones. */
export interface ChartTraits {
  readonly commonLabels?: Labels;
  readonly ephemeralBytes?: number;
  readonly namespaceSelector?: readonly Requirement[];
}

export function isIn(key: string, ...values: string[]): Requirement {
  return { key, operator: "In", values };
}

export function termOf(key: string, ...values: string[]): NodeTerm {
  return { expressions: [isIn(key, ...values)], fields: [] };
}

export function amounts(cpuMilli: number, mib: number, ephemeralBytes = 0): Resources {
  return { cpuMilli, memoryBytes: mib * MIB, ephemeralBytes, scalars: [] };
}

export function requesting(cpuMilli: number, mib: number): Partial<PodSpecRow> {
  const nonzero = { nonzeroCpuMilli: cpuMilli, nonzeroMemoryBytes: mib * MIB };
  return { requests: amounts(cpuMilli, mib), ...nonzero };
}

/** @returns eight ways to keep replicas apart, of which the last one demands zones */
function separations(term: Omit<PodTerm, "topologyKey">): Partial<PodSpecRow>[] {
  const avoiding = (topologyKey: string, weight: number) => ({
    preferredAntiAffinity: [{ weight, term: { topologyKey, ...term } }],
  });
  const onePerHost = { requiredAntiAffinity: [{ topologyKey: HOST, ...term }] };
  const policies = { nodeAffinityPolicy: "Honor", nodeTaintsPolicy: "Ignore" } as const;
  const even = { maxSkew: 1, minDomains: 1, selector: term.selector, ...policies };
  const spreading = (
    topologyKey: string,
    whenUnsatisfiable: "DoNotSchedule" | "ScheduleAnyway",
  ) => (
    { spread: [{ ...even, topologyKey, whenUnsatisfiable }] }
  );
  return [
    {},
    avoiding(HOST, 1),
    avoiding(HOST, 100),
    onePerHost,
    { ...onePerHost, ...avoiding(ZONE, 100) },
    spreading(HOST, "ScheduleAnyway"),
    spreading(ZONE, "ScheduleAnyway"),
    { ...onePerHost, ...spreading(ZONE, "DoNotSchedule") },
  ];
}

function tolerating(value: string): Partial<PodSpecRow> {
  return { tolerations: [{ key: POOL, operator: "Equal", value, effect: "NoSchedule" }] };
}

const USUAL_POOLS = ["general", "compute"];
const PREFERS_SPOT = { preferredNodeTerms: [{ weight: 50, term: termOf(POOL, "spot") }] };
const ON_USUAL_POOLS = 2;
const PLACES: readonly (readonly [readonly string[], Partial<PodSpecRow>])[] = [
  [USUAL_POOLS, {}],
  [USUAL_POOLS, { nodeSelector: { os: "linux" } }],
  [USUAL_POOLS, { requiredNodeTerms: [termOf(POOL, ...USUAL_POOLS)] }],
  [[...USUAL_POOLS, "spot"], { ...tolerating("spot"), ...PREFERS_SPOT }],
  [["memory"], { ...tolerating("memory"), nodeSelector: { [POOL]: "memory" } }],
];

export function chartOf(index: number, namespace: string, traits: ChartTraits, dice: Dice): Chart {
  const own = { component: `c${index % 7}`, instance: namespace, name: `app${index}` };
  const labels = { ...own, ...traits.commonLabels };
  const selector = Object.entries(labels).map(([key, value]) => isIn(key, value));
  const [cpu, mib] = SIZES[dice.weighted(10, 20, 20, 10, 10, 18, 12)];
  const replicas = [1, 4, 16][dice.weighted(50, 35, 15)];
  const term = {
    selector,
    namespaces: [namespace],
    namespaceSelector: traits.namespaceSelector ?? null,
  };
  const separation = separations(term)[dice.weighted(25, 20, 12, 10, 7, 10, 10, 6)];
  const where = dice.weighted(35, 25, 10, 15, 15);
  // Nodes that a pod can't use must not count as empty places of its zones.
  const demandsZones = separation.spread?.[0].whenUnsatisfiable === "DoNotSchedule";
  const [pools, place] = PLACES[demandsZones && where !== 1 ? ON_USUAL_POOLS : where];
  const spec: PodSpecRow = {
    ...EMPTY_SPEC,
    namespace,
    labels,
    // A sidecar requests 50m and 64 MiB.
    requests: amounts(cpu + 50, mib + 64, traits.ephemeralBytes),
    nonzeroCpuMilli: (cpu || 100) + 50,
    nonzeroMemoryBytes: ((mib || 200) + 64) * MIB,
    defaultSpreadSelector: selector,
    images: [`app${index}`, `sidecar${index % 5}`],
    containerCount: 2,
    ...separation,
    ...place,
  };
  const weight = spec.requiredAntiAffinity.length > 0 ? 1 : replicas;
  return { spec, weight, pools, imageBytes: (20 + dice.below(400)) * MIB };
}
