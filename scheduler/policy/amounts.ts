/** Resources of pods and nodes as policies see them. */
import { GPU_MILLI } from "../gpus/gpu_row.ts";
import { gpuDemandIn, gpuOfferIn } from "../gpus/whole_gpus.ts";
import type { NodeRow } from "../rows/node_row.ts";
import type { PodSpecRow, Resources } from "../rows/pod_row.ts";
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
    const gpu = gpuDemandIn(spec);
    BY_SPEC.set(
      spec,
      amounts = amountsOf(spec.requests, gpu === undefined ? 0 : gpu.count * gpu.milli),
    );
  }
  return amounts;
}

export function requestsOfAll(
  pods: readonly { readonly template: { readonly spec: PodSpecRow } }[],
): Amounts {
  if (pods.length === 1) return requestsOf(pods[0].template.spec);
  const sum = emptySum();
  for (const { template } of pods) addTo(sum, requestsOf(template.spec), 1);
  return Object.freeze(sum);
}

export function capacityOf(node: NodeRow): Amounts {
  return amountsOf(node.allocatable, (gpuOfferIn(node)?.count ?? 0) * GPU_MILLI);
}

function amountsOf(resources: Resources, gpuMilli: number): Amounts {
  const { cpuMilli, memoryBytes, ephemeralBytes, scalars } = resources;
  const sum: Sum = { cpuMilli, memoryBytes, gpuMilli };
  if (ephemeralBytes > 0) sum["ephemeral-storage"] = ephemeralBytes;
  for (const { name, amount } of scalars) if (amount > 0) sum[name] = amount;
  return Object.freeze(sum);
}
