/**
 * Resamples a trace to a given share of the cluster's GPUs: shuffles nodes and pods, then drops or
 * repeats pods until the demand is met.
 * Source: the experiments of "Beware of Fragmentation" (USENIX ATC 2023), as
 * hkust-adsl/kubernetes-scheduler-simulator runs them.
 */
import { linkedGroups } from "../dependencies.ts";
import { type EstimateFactors, withEstimates } from "./estimates.ts";
import type { ModelSource } from "../model_source.ts";
import { type Margins, withMargins } from "./measured_jobs.ts";
import { SeededRandom } from "../../random.ts";
import { type JobWindow, withWindow } from "./window.ts";
import {
  gpuMilliIn,
  gpuMilliOf,
  requestedPods,
  type SimulatedPod,
  type Workload,
} from "../../workload.ts";

/**
 * Random pods of the workload, which arrive once per second and never end.
 * @param demandPercent requested GPUs, % of the capacity
 */
export function resample(workload: Workload, demandPercent: number, seed: number): Workload {
  const random = new SeededRandom(seed);
  const capacity = workload.nodes.reduce((sum, node) => sum + gpuMilliIn(node), 0);
  const target = capacity * demandPercent / 100;
  const pods = requestedPods(workload.pods);
  const all = jobsOf(pods);
  const jobs = random.shuffled(all);
  let demand = demandOf(pods);
  const hasGpuPods = demand > 0;
  while (demand > target) demand -= demandOf(jobs.splice(random.below(jobs.length), 1)[0]);
  for (let copy = 0; demand < target && hasGpuPods; copy++) {
    const job = all[random.below(all.length)];
    if (demand + demandOf(job) > target) break;
    jobs.push(job.map((pod) => copyOf(pod, copy)));
    demand += demandOf(job);
  }
  return {
    nodes: random.shuffled(workload.nodes),
    pods: jobs.flat().map(({ name, spec, gang, tenant, isSpot, labels }, at) => ({
      name,
      spec,
      arrivalMillis: at * 1000,
      durationMillis: null,
      gang,
      tenant,
      isSpot,
      labels,
    })),
    quotas: workload.quotas,
    isPreemptive: workload.isPreemptive,
    costs: workload.costs,
    skippedRows: workload.skippedRows,
    isSampled: true,
    isUntimed: true,
  };
}

/** Gangs, and pods that are in none. */
function jobsOf(pods: readonly SimulatedPod[]): SimulatedPod[][] {
  return [...Map.groupBy(pods, ({ gang }, at) => gang ?? at).values()];
}

function demandOf(pods: readonly SimulatedPod[]): number {
  return pods.reduce((sum, pod) => sum + gpuMilliOf(pod), 0);
}

/** A pod of another copy of its job, which depends on the other pods of that copy. */
export function copyOf({ firstNode: _, ...pod }: SimulatedPod, copy: number): SimulatedPod {
  const { name, gang, controller, after } = pod;
  const rename = (name: string) => `${name}-copy-${copy}`;
  return {
    ...pod,
    name: rename(name),
    ...(gang && { gang: rename(gang) }),
    ...(controller && { controller: rename(controller) }),
    ...(after && { after: after.map(rename) }),
  };
}

/** How a seed makes its workload of a trace. */
export interface Sampling extends Margins {
  readonly trace: Workload;
  /**
   * GPUs to request, % of all: pods are sampled from the trace until then; null = use the trace
   * unchanged.
   */
  readonly demandPercent: number | null;
  /** Average number of copies of each pod. */
  readonly scale: number;
  /** Replaces the estimates of the trace; absent or null = they are used. */
  readonly estimates?: EstimateFactors | null;
  /** Absent or null = the whole trace. It needs times, and so no demand. */
  readonly window?: JobWindow | null;
  /** Absent = none. It needs times, and so no demand. */
  readonly model?: ModelSource;
}

/** The workload of a seed, which is the same for all policies. */
export function workloadOf(sampling: Sampling, seed: number): Workload {
  const { trace, demandPercent, estimates, window } = sampling;
  if (demandPercent !== null) return resample(trace, demandPercent, seed);
  const workload = scale(window ? withWindow(trace, window, seed) : trace, sampling.scale, seed);
  return withMargins(estimates ? withEstimates(workload, estimates, seed) : workload, sampling);
}

/** Multiplies the pods: each arrives `factor` times on average. Copies keep its times. */
export function scale(workload: Workload, factor: number, seed: number): Workload {
  if (factor === 1) return workload;
  const random = new SeededRandom(seed);
  const pods = linkedGroups(workload.pods).flatMap((job) => {
    const count = Math.floor(factor) + Number(random.below(1e6) < 1e6 * (factor % 1));
    return Array.from(
      { length: count },
      (_, copy) => copy === 0 ? job : job.map((pod) => copyOf(pod, copy)),
    ).flat();
  }).sort((a, b) => a.arrivalMillis - b.arrivalMillis);
  return {
    ...workload,
    pods,
    outcomes: undefined,
    isSampled: workload.isSampled || factor % 1 !== 0,
  };
}
