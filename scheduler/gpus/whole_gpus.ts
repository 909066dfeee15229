/**
 * The GPUs of nodes and pods, also if they are the extended resource of a device plugin. Such GPUs
 * are visible to scores, policies and metrics as whole GPUs. NodeResourcesFit alone decides whether
 * they fit, and the kubelet chooses the devices.
 */
import type { NodeRow } from "../rows/node_row.ts";
import type { PodSpecRow, Resources } from "../rows/pod_row.ts";
import { GPU_MILLI, type GpuDemand, type GpuOffer } from "./gpu_row.ts";

export const NVIDIA_GPU = "nvidia.com/gpu";
const AMD_GPU = "amd.com/gpu";
/** Labels of NVIDIA's GPU feature discovery, and of AMD's node labeller. */
const MODEL_LABELS = ["nvidia.com/gpu.product", "amd.com/gpu.product-name"];
/** The table has a cell for each GPU of each node. A larger amount is only an extended resource. */
const MAX_GPUS = 1024;

/** Pods with the same number of GPUs share their demand. */
const DEMANDS: GpuDemand[] = [];

function countIn({ scalars }: Resources): number {
  let count = 0;
  for (let at = 0; at < scalars.length; at++) {
    const { name, amount } = scalars[at];
    if (name === NVIDIA_GPU || name === AMD_GPU) count += Math.ceil(amount);
  }
  return count > MAX_GPUS ? 0 : count;
}

export function gpuDemandIn(spec: PodSpecRow): GpuDemand | undefined {
  if (spec.gpu !== undefined) return spec.gpu;
  const count = countIn(spec.requests);
  if (count === 0) return undefined;
  return DEMANDS[count] ??= { count, milli: GPU_MILLI, models: [] };
}

export function gpuOfferIn({ gpus, allocatable, labels }: NodeRow): GpuOffer | undefined {
  if (gpus !== undefined) return gpus;
  const count = countIn(allocatable);
  if (count === 0) return undefined;
  return { count, model: labels[MODEL_LABELS[0]] ?? labels[MODEL_LABELS[1]] ?? "" };
}
