/** Resources of pods and nodes as policies see them. */
import { GPU_MILLI } from "../gpus/gpu_row.ts";
import type { NodeRow } from "../rows/node_row.ts";
import type { PodRow, PodSpecRow, Resources } from "../rows/pod_row.ts";
import type { Amounts } from "./queue_policy.ts";

export type Sum = { -readonly [Name in keyof Amounts]: number };

const BY_SPEC = new WeakMap<PodSpecRow, Amounts>();

export function emptySum(): Sum {
  return { cpuMilli: 0, memoryBytes: 0, gpuMilli: 0 };
}

export function addTo(sum: Sum, amounts: Amounts, times: number): Sum {
  for (const name in amounts) sum[name] = (sum[name] ?? 0) + times * amounts[name];
  return sum;
}

export function requestsOf(spec: PodSpecRow): Amounts {
  let amounts = BY_SPEC.get(spec);
  if (amounts === undefined) {
    const { requests, gpu } = spec;
    BY_SPEC.set(spec, amounts = amountsOf(requests, gpu === undefined ? 0 : gpu.count * gpu.milli));
  }
  return amounts;
}

export function requestsOfAll(pods: readonly PodRow[]): Amounts {
  if (pods.length === 1) return requestsOf(pods[0].template.spec);
  const sum = emptySum();
  for (const { template } of pods) addTo(sum, requestsOf(template.spec), 1);
  return Object.freeze(sum);
}

export function capacityOf({ allocatable, gpus }: NodeRow): Amounts {
  return amountsOf(allocatable, (gpus?.count ?? 0) * GPU_MILLI);
}

/** @param gpuMilli of GPUs that can be shared; without them, extended resources count */
function amountsOf(resources: Resources, gpuMilli: number): Amounts {
  const { cpuMilli, memoryBytes, ephemeralBytes, scalars } = resources;
  const sum: Sum = { cpuMilli, memoryBytes, gpuMilli };
  if (ephemeralBytes > 0) sum["ephemeral-storage"] = ephemeralBytes;
  for (const { name, amount } of scalars) {
    if (amount > 0) sum[name] = amount;
    if (gpuMilli === 0 && name.endsWith("/gpu")) sum.gpuMilli += amount * GPU_MILLI;
  }
  return Object.freeze(sum);
}
