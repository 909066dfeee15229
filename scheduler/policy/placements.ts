/** The built-in policies that only choose nodes, each a profile of the scheduler. */
import type { TypicalPod } from "../gpus/fragmentation.ts";
import { buildProfile, type ProfileConfig } from "../plugins/profile.ts";
import type { QueuePolicy } from "./queue_policy.ts";

export interface PlacementInput {
  /** The most frequent pods of the workload. Default: the pods that have a node. */
  readonly typicalPods?: readonly TypicalPod[];
  /** True if pods evict those with a lower priority also in profiles that otherwise don't. */
  readonly isPreemptive?: boolean;
}

export interface Placement {
  readonly name: string;
  readonly description: string;
  readonly profile: (input: PlacementInput) => ProfileConfig;
}

/**
 * Adds the filter for whole and shared GPUs, which workloads request separately from other
 * resources.
 * @param filters default: those of the default profile
 */
export function withGpuShare(
  filters: readonly string[] = buildProfile().filters.map(({ name }) => name),
): readonly string[] {
  if (filters.includes("GpuShare")) return filters;
  return filters.flatMap((name) => name === "NodeResourcesFit" ? [name, "GpuShare"] : [name]);
}

export const GPU_FILTERS: readonly string[] = withGpuShare();

/** A single score decides; the first of equal nodes is selected. */
function by(score: string): (input: PlacementInput) => ProfileConfig {
  return ({ typicalPods, isPreemptive = false }) => ({
    filters: GPU_FILTERS,
    scores: [{ name: score, weight: 1 }],
    ties: "first",
    preemption: isPreemptive,
    args: { GpuFragmentation: { typicalPods } },
  });
}

export const PLACEMENTS: readonly Placement[] = [
  {
    name: "default",
    description: "kube-scheduler's default profile: spreads pods over nodes",
    profile: () => ({ filters: GPU_FILTERS }),
  },
  {
    name: "most-allocated",
    description: "kube-scheduler's strategy that fills nodes one after the other",
    profile: () => ({
      filters: GPU_FILTERS,
      scores: [{ name: "NodeResourcesFit", weight: 1 }],
      args: { NodeResourcesFit: { strategy: { type: "MostAllocated" } } },
    }),
  },
  {
    name: "random",
    description: "any node with sufficient resources, and any GPU",
    profile: ({ isPreemptive = false }) => ({
      filters: GPU_FILTERS,
      scores: [],
      preemption: isPreemptive,
      args: { GpuShare: { selection: "random" } },
    }),
  },
  {
    name: "dot-product",
    description: "the node whose free resources are least similar to the pod's requests (Tetris)",
    profile: by("DotProduct"),
  },
  {
    name: "gpu-clustering",
    description: "nodes whose pods request the same number of GPUs (Gandiva)",
    profile: by("GpuClustering"),
  },
  {
    name: "gpu-packing",
    description: "GPUs in use first, then nodes in use (MLaaS in the Wild)",
    profile: by("GpuPacking"),
  },
  {
    name: "power-aware",
    description: "the node with the smallest increase in power",
    profile: by("PowerAware"),
  },
  { name: "best-fit", description: "least free CPU and GPU", profile: by("BestFit") },
  { name: "worst-fit", description: "most free CPU and GPU", profile: by("WorstFit") },
  {
    name: "first-fit",
    description: "the first node with sufficient resources",
    profile: ({ isPreemptive = false }) => ({
      filters: GPU_FILTERS,
      scores: [],
      ties: "first",
      preemption: isPreemptive,
    }),
  },
  {
    name: "fgd",
    description:
      "fragmentation gradient descent: smallest loss of GPU capacity that typical pods can use",
    profile: (input) => {
      const profile = by("GpuFragmentation")(input);
      return {
        ...profile,
        args: { ...profile.args, GpuShare: { selection: "leastFragmentation" } },
      };
    },
  },
];

/** The profile of a queue policy's `placement`. Only "random" breaks ties by the seed. */
export function profileOf(
  { placement = "best-fit" }: QueuePolicy,
  input: PlacementInput = {},
): ProfileConfig {
  const profile = PLACEMENTS.find(({ name }) => name === placement)!.profile(input);
  return { ...profile, ties: placement === "random" ? "random" : "first", preemption: false };
}
