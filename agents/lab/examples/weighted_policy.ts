/** A policy for GPU clusters whose score is a weighted sum; `search_weights.ts` tunes the weights. */

/** Each term is about 0..1, and describes the node after it got the pod. */
export const WEIGHTS = {
  /** Free GPU capacity, of 8 GPUs. */
  freeGpus: -10,
  /** Free part of the CPUs. */
  freeCpu: -10,
  /** The pod is the first on a node. */
  opensNode: 0,
  /** The pod takes a share of a GPU that was idle. */
  opensGpu: 0,
  /** Rest of the GPU that the pod shares. */
  rest: 0,
  /** That rest, if it is too small for most pods. */
  sliver: 0,
  /** Increase of the free GPU capacity that has fewer than 4, 8 and 12 CPUs per GPU. */
  stranded4: 0,
  stranded8: 0,
  stranded12: 0,
  /** GPUs of the node, of 8. */
  size: 0,
};

const GPU = 1000;
const SLIVER = 300;

export default {
  score(
    pod: { cpuMilli: number; gpu: { count: number; milli: number } | null },
    node: { cpuMilli: number; freeCpuMilli: number; freeGpuMilli: number[]; podCount: number },
  ): number {
    const { count = 0, milli = 0 } = pod.gpu ?? {};
    let before = 0;
    // The scheduler shares the GPU with the least room that is sufficient.
    let shared = GPU;
    for (const free of node.freeGpuMilli) {
      before += free;
      if (free >= milli && free < shared) shared = free;
    }
    const isShare = milli > 0 && milli < GPU;
    const rest = isShare ? shared - milli : 0;
    const after = before - count * milli;
    const cpu = node.freeCpuMilli - pod.cpuMilli;
    const stranded = (cpus: number) =>
      (Math.max(0, after - cpu / cpus) - Math.max(0, before - node.freeCpuMilli / cpus)) / GPU;
    const score = 50 +
      WEIGHTS.freeGpus * after / (8 * GPU) +
      WEIGHTS.freeCpu * cpu / node.cpuMilli +
      WEIGHTS.opensNode * Number(node.podCount === 0) +
      WEIGHTS.opensGpu * Number(isShare && shared === GPU) +
      WEIGHTS.rest * rest / GPU +
      WEIGHTS.sliver * (rest < SLIVER ? rest / SLIVER : 0) +
      WEIGHTS.stranded4 * stranded(4) +
      WEIGHTS.stranded8 * stranded(8) +
      WEIGHTS.stranded12 * stranded(12) +
      WEIGHTS.size * node.freeGpuMilli.length / 8;
    return Math.min(Math.max(score, 0), 100);
  },
};
