/**
 * GpuFragmentation: fragmentation gradient descent (FGD). Prefers the node where the pod adds least
 * to the free GPU capacity that typical pods can't use.
 * Source: Weng et al., USENIX ATC 2023; scores as in hkust-adsl/kubernetes-scheduler-simulator.
 */
import { exp } from "../portable_math.ts";
import { Fragmentation, NOTHING_TAKEN, type Taken } from "../gpus/fragmentation.ts";
import { type TypicalPod, typicalPodsOf } from "../gpus/fragmentation.ts";
import { GPU_MILLI } from "../gpus/gpu_row.ts";
import { gpuDemandIn } from "../gpus/whole_gpus.ts";
import type { NodeTable } from "../rows/node_table.ts";
import type { PodSpecRow } from "../rows/pod_row.ts";
import type { GpuShareArgs } from "./gpu_share.ts";
import { MAX_NODE_SCORE, type Plugin } from "./plugin.ts";

export interface GpuFragmentationArgs {
  /** The pod shapes of the cluster's workload. Default: the pods that have a node. */
  readonly typicalPods?: readonly TypicalPod[];
}

/** The best that a pod can do on a row. */
export interface FragmentationChoice {
  readonly score: number;
  /** Indexes of the GPUs that it should get; empty = it requests none. */
  readonly gpus: readonly number[];
}

export function createGpuFragmentation(
  { typicalPods }: GpuFragmentationArgs = {},
  { selection }: GpuShareArgs = {},
): Plugin {
  const given = typicalPods && new Fragmentation(typicalPods);
  const placed = new PlacedPods();
  const reserve: Plugin["reserve"] = (pod, nodeName, table) => {
    const { spec } = pod.template;
    if (spec.gpu === undefined) return pod;
    const fragmentation = given ?? placed.look(table);
    return { ...pod, gpus: choose(fragmentation, table, spec, table.rowOf(nodeName)).gpus };
  };
  return {
    name: "GpuFragmentation",
    prepareScore({ table, spec }) {
      const fragmentation = given ?? placed.look(table);
      return {
        local: true,
        normalise: "none",
        score(out, verdicts, { from, to }) {
          for (let row = from; row < to; row++) {
            if (verdicts[row] === 0) out[row] = choose(fragmentation, table, spec, row).score;
          }
        },
      };
    },
    ...(selection === "leastFragmentation" ? { reserve } : {}),
  };
}

/** The pods that have a node, read again when their number has changed a lot. */
class PlacedPods {
  #fragmentation = new Fragmentation([]);
  #count = 0;

  look(table: NodeTable): Fragmentation {
    const count = table.placedCount;
    if (Math.abs(count - this.#count) <= this.#count / 4) return this.#fragmentation;
    const pods = Array.from({ length: table.rows }, (_, row) => table.podsAt(row)).flat();
    this.#fragmentation = new Fragmentation(typicalPodsOf(pods.map(({ template: { spec } }) => ({
      cpuMilli: spec.nonzeroCpuMilli,
      gpu: gpuDemandIn(spec) ?? null,
    }))));
    this.#count = count;
    return this.#fragmentation;
  }
}

function choose(
  fragmentation: Fragmentation,
  table: NodeTable,
  spec: PodSpecRow,
  row: number,
): FragmentationChoice {
  const { gpus } = table;
  const gpu = gpuDemandIn(spec);
  const cpuMilli = spec.nonzeroCpuMilli;
  if (gpus.width === 0) return { score: MAX_NODE_SCORE / 2, gpus: [] };
  const at = row * gpus.width;
  const count = gpus.count[row];
  const cpuFree = table.cpuAllocatable[row] - table.cpuRequested[row];
  const model = gpus.modelOf(row);
  const measure = (taken: Taken) =>
    fragmentation.measure(gpus.free, at, count, model, cpuFree, taken);
  const before = measure(NOTHING_TAKEN);
  const scoreOf = (taken: Taken) =>
    Math.trunc(MAX_NODE_SCORE / (1 + exp((measure(taken) - before) / GPU_MILLI)));
  if (gpu === undefined) return { score: scoreOf({ cpuMilli, milli: 0, gpus: [] }), gpus: [] };
  if (gpu.count > 1 || gpu.milli === GPU_MILLI) {
    const places = gpus.select(row, gpu, "best", 0) ?? [];
    return { score: scoreOf({ cpuMilli, milli: gpu.milli, gpus: places }), gpus: places };
  }
  return bestShare(
    gpus.free.subarray(at, at + count),
    (place) => gpus.takes(at + place, gpu),
    (place) => scoreOf({ cpuMilli, milli: gpu.milli, gpus: [place] }),
  );
}

/** The GPU with the best score; of equals the first. GPUs with as much free have the same score. */
function bestShare(
  free: Int32Array,
  takes: (place: number) => boolean,
  scoreOf: (place: number) => number,
): FragmentationChoice {
  let best = { score: 0, gpus: [] as readonly number[] };
  for (let place = 0; place < free.length; place++) {
    if (!takes(place)) continue;
    const alike = free.indexOf(free[place]);
    if (alike < place && takes(alike)) continue;
    const score = scoreOf(place);
    if (best.gpus.length === 0 || score > best.score) best = { score, gpus: [place] };
  }
  return best;
}
