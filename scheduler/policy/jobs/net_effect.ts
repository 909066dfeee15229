/**
 * Reduces the actions of one call of a policy to their net effect. A job that ends up where it was
 * is not interrupted, one that was started and evicted has not run, and none is stopped twice.
 */
import { GPU_MILLI } from "../../gpus/gpu_row.ts";
import type { Allocator } from "../allocation/allocator.ts";
import type { Effect } from "../host.ts";
import { type JobRecord, NONE, type PodAllocation, recordOf } from "./job.ts";
import type { Progress, StopReason } from "./progress.ts";

/** An effect, with the state of its job before. */
export interface Transition extends Effect {
  readonly allocations: readonly PodAllocation[];
  readonly progress: Progress;
  readonly startNumber: number;
}

/** The parts of the class of that name that are used here. */
interface Jobs {
  readonly allocator: Allocator;
  readonly hasChosenGpus: boolean;
  revert(unchanged: ReadonlyMap<JobRecord, Transition>): void;
  interruptOnce(job: JobRecord, before: Progress, reason: StopReason): number;
}

type ByNode = ReadonlyMap<string, readonly PodAllocation[]>;

/** @returns the effects to perform; the jobs are in the state that these lead to */
export function toNetEffects(jobs: Jobs, all: readonly Transition[]): readonly Effect[] {
  if (all.every(({ kind }) => kind === "start")) return all;
  const byJob = Map.groupBy(all, ({ job }) => recordOf(job)!);
  if (byJob.size === all.length && !all.some(({ kind }) => kind === "migrate")) return all;
  const placed = Map.groupBy(
    [...byJob.keys()].flatMap((it) => it.allocations),
    (it) => it.nodeName,
  );
  const unchanged = new Map<JobRecord, Transition>();
  for (const [job, [first]] of byJob) {
    if (isBack(job, first.allocations, placed, jobs)) unchanged.set(job, first);
  }
  jobs.revert(unchanged);
  const effects = [...byJob].flatMap(([job, own]) =>
    unchanged.has(job) ? [] : own.length === 1 ? own : merge(jobs, job, own)
  );
  return effects.sort((a, b) => Number(a.stopped.length === 0) - Number(b.stopped.length === 0));
}

/** True if a job has its former places. Equal pods, and whole GPUs of a node, are interchangeable. */
function isBack(
  job: JobRecord,
  before: readonly PodAllocation[],
  placed: ByNode,
  jobs: Jobs,
): boolean {
  if (before.length !== job.allocations.length) return false;
  const keyOf = ({ nodeName, step: { spec, gpus } }: PodAllocation) => {
    const isWhole = spec.gpu?.milli === GPU_MILLI && !jobs.hasChosenGpus;
    return `${nodeName} ${JSON.stringify(spec.requests)} ${
      isWhole ? gpus.length : gpus.toSorted()
    }`;
  };
  const current = Map.groupBy(job.allocations, keyOf);
  const twins = before.map((allocation) => current.get(keyOf(allocation))?.pop());
  if (twins.includes(undefined)) return false;
  for (const [at, { nodeName, step }] of before.entries()) {
    exchangeGpus(jobs.allocator, placed.get(nodeName)!, twins[at]!.step.gpus, step.gpus);
  }
  return true;
}

/** Lets the pods on some GPUs of a node change places with those on others. */
function exchangeGpus(
  allocator: Allocator,
  onNode: readonly PodAllocation[],
  some: readonly number[],
  others: readonly number[],
): void {
  const from = some.filter((it) => !others.includes(it));
  if (from.length === 0) return;
  const to = others.filter((it) => !some.includes(it));
  const exchanged = (gpu: number) => to[from.indexOf(gpu)] ?? from[to.indexOf(gpu)] ?? gpu;
  const moved = onNode.filter(({ step }) => step.gpus.some((it) => exchanged(it) !== it));
  allocator.withdraw(moved);
  for (const allocation of moved) {
    const gpus = allocation.step.gpus.map(exchanged);
    allocation.pod = { ...allocation.pod, gpus };
    allocation.step = { ...allocation.step, gpus };
  }
  allocator.restore(moved);
}

/** @returns the effects that lead from the state before the first transition to the current one */
function merge(jobs: Jobs, job: JobRecord, own: readonly Transition[]): readonly Effect[] {
  const [{ allocations: before, progress }] = own;
  const kind = (["evict", "migrate"] as const).find((it) => own.some(({ kind }) => kind === it)) ??
    "resize";
  const lostMillis = jobs.interruptOnce(job, progress, kind);
  const { view, allocations: started } = job;
  const start: Effect = { kind: "start", job: view, stopped: NONE, started, lostMillis: 0 };
  const stop: Effect = { kind, job: view, stopped: before, started: NONE, lostMillis };
  if (before.length === 0) return [start];
  if (kind === "migrate") return [{ ...stop, started }];
  if (kind === "evict") return started.length === 0 ? [stop] : [stop, start];
  return [{ ...stop, stopped: without(before, started), started: without(started, before) }];
}

function without(all: readonly PodAllocation[], some: readonly PodAllocation[]): PodAllocation[] {
  const keyOf = ({ pod, nodeName, step }: PodAllocation) => `${pod.uid} ${nodeName} ${step.gpus}`;
  const keys = new Set(some.map(keyOf));
  return all.filter((it) => !keys.has(keyOf(it)));
}
