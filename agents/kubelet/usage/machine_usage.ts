/**
 * Resource usage of this machine: busy time of all processors, and memory that can't be reclaimed
 * immediately. Deno lets only programs with all permissions read the kernel's own files.
 */
import { type CpuInfo, cpus } from "node:os";
import { readSmallFile } from "../small_file.ts";
import type { Usage } from "./resource_metrics.ts";

type Memory = Pick<Deno.SystemMemoryInfo, "total" | "available">;

export function readMachineUsage(nowMillis: number): Promise<Usage> {
  const info = Deno.systemMemoryInfo();
  const usage = usageOf(cpus(), info, nowMillis);
  const anonymous = /^AnonPages: +(\d+) kB$/m.exec(readSmallFile("/proc/meminfo"));
  if (anonymous === null) return Promise.resolve(usage);
  // The kernel's reserve is free, but not available.
  const usedBytes = Math.max(info.total - info.free, usage.memoryBytes);
  return Promise.resolve({
    ...usage,
    memory: { usedBytes, rssBytes: 1024 * Number(anonymous[1]) },
  });
}

/** PURE. Busy is all but waiting; guests' time counts as user time. */
export function usageOf(
  processors: readonly Pick<CpuInfo, "times">[],
  { available, total }: Memory,
  atMillis: number,
): Usage {
  const busyMillis = processors.map(({ times: { user, nice, sys, irq } }) =>
    user + nice + sys + irq
  );
  return {
    atMillis,
    cpuSeconds: busyMillis.reduce((sum, one) => sum + one, 0) / 1000,
    memoryBytes: total - available,
  };
}
