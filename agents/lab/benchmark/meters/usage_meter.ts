/** The CPU time of scheduler, control plane and the rest of the machine in the measured phase. */
import {
  cpuSeconds,
  machineCpuSeconds,
  ownThreadSeconds,
  peakResidentBytes,
  withDescendants,
} from "../../../machine/process_usage.ts";
import type { Usage } from "../measurements.ts";
import type { ClusterChoice } from "../run_plan.ts";

/** NaN = unknown. */
interface Reading {
  readonly scheduler: number;
  readonly own: number;
  readonly given: number;
  readonly thread: number;
  readonly machine: number;
}

/**
 * @param pids of the scheduler's programs; their descendants count too
 * @returns reads the usage since this call
 */
export function startUsageMeter(pids: readonly number[], cluster: ClusterChoice): () => Usage {
  const programs = attempt(() => withDescendants(pids), pids);
  const sum = (all: readonly number[], read: (pid: number) => number) =>
    all.reduce((sum, pid) => sum + attempt(() => read(pid), NaN), 0);
  const isOwn = cluster.kind === "own";
  const read = (): Reading => ({
    // A short-lived child can have exited, but the programs themselves must be readable.
    scheduler: sum(pids, cpuSeconds) + programs.slice(pids.length)
      .reduce((sum, pid) => sum + attempt(() => cpuSeconds(pid), 0), 0),
    own: sum([Deno.pid], cpuSeconds),
    given: isOwn ? 0 : cluster.pids.length === 0 ? NaN : sum(cluster.pids, cpuSeconds),
    thread: isOwn ? attempt(ownThreadSeconds, NaN) : NaN,
    machine: attempt(machineCpuSeconds, NaN),
  });
  const before = read();
  return () => {
    const after = read();
    const used = (name: keyof Reading) => Math.max(0, after[name] - before[name]);
    const controlPlane = used("own") + used("given");
    const peaks = programs.map((pid) => attempt(() => peakResidentBytes(pid), 0));
    return {
      schedulerCpuSeconds: known(used("scheduler")),
      schedulerPeakBytes: peaks.reduce((sum, bytes) => sum + bytes, 0) || null,
      controlPlaneCpuSeconds: known(controlPlane),
      serverBusySeconds: known(used("thread")),
      otherCpuSeconds: known(Math.max(0, used("machine") - used("scheduler") - controlPlane)),
      cores: navigator.hardwareConcurrency,
    };
  };
}

function known(seconds: number): number | null {
  return Number.isNaN(seconds) ? null : Math.round(seconds * 100) / 100;
}

function attempt<T>(read: () => T, otherwise: T): T {
  try {
    return read();
  } catch {
    return otherwise;
  }
}
