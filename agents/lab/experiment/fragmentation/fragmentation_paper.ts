/**
 * The experiment of Weng et al., "Beware of Fragmentation: Scheduling GPU-Sharing Workloads with
 * Fragmentation Gradient Descent", USENIX ATC 2023: 17 workloads, 6 policies, 10 seeds.
 * Source: the experiments of hkust-adsl/kubernetes-scheduler-simulator.
 */

export const FRAGMENTATION_PAPER = "beware-of-fragmentation";

/** Names of the policies in the published results. */
export const PUBLISHED_POLICIES: ReadonlyMap<string, string> = new Map([
  ["random", "01-Random"],
  ["dot-product", "02-DotProd"],
  ["gpu-clustering", "03-GpuClustering"],
  ["gpu-packing", "04-GpuPacking"],
  ["best-fit", "05-BestFit"],
  ["fgd", "06-FGD"],
]);

/** Variants of the trace with more pods of one kind; the paper has a figure for each family. */
export const FAMILIES = [
  {
    figure: 11,
    name: "gpushare",
    axis: "GPU requests of pods that share a GPU",
    mixes: { gpushare40: 40, gpushare60: 60, gpushare80: 80, gpushare100: 100 },
  },
  {
    figure: 12,
    name: "multigpu",
    axis: "GPU requests of pods with several GPUs",
    mixes: { multigpu20: 20, multigpu30: 30, multigpu40: 40, multigpu50: 50 },
  },
  {
    figure: 13,
    name: "gpuspec",
    axis: "GPU requests that name GPU models",
    mixes: { gpuspec10: 10, gpuspec20: 20, gpuspec25: 25, gpuspec33: 33 },
  },
  {
    figure: 14,
    name: "nongpu",
    axis: "pods without GPUs",
    mixes: { cpu050: 5, cpu100: 10, cpu200: 20, cpu250: 25 },
  },
] as const;

/** `balsa experiment score` holds the other mixes out. The split is not the paper's, which trains nothing. */
const TRAINING = ["default", "gpushare80", "multigpu30"];

/** @returns the content of its experiment file, with paths in the authors' repository */
export function fragmentationExperiment(): unknown {
  const mixes = ["default", ...FAMILIES.flatMap(({ mixes }) => Object.keys(mixes))];
  return {
    title: "Beware of Fragmentation (USENIX ATC 2023), reproduced",
    workloads: mixes.map((name) => ({
      name,
      origin: "Alibaba's cluster-trace-gpu-v2023, as published by Weng et al. in " +
        "hkust-adsl/kubernetes-scheduler-simulator",
      nodes: "data/csv/openb_node_list_gpu_node.csv",
      pods: `data/csv/openb_pod_list_${name}.csv`,
      demand: 130,
      heldOut: !TRAINING.includes(name),
    })),
    // The first is the one that the others are compared with.
    policies: [...PUBLISHED_POLICIES.keys()].reverse(),
    seeds: "42..51",
    published: "experiments/analysis/expected_results",
  };
}
