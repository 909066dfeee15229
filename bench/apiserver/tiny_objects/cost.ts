/**
 * The cost of a request: CPU time at the maximum load, and latency at half of it. The busiest
 * thread's time limits the throughput on a machine with any number of cores.
 * Source: Linux's Documentation/scheduler/sched-stats.rst.
 */
import { type Load, type LoadOutcome, runLoad, type Server } from "./load.ts";

export interface Cost {
  /** CPU time per request of the busiest thread and of all threads; absent for another cluster. */
  readonly threadMicros?: number;
  readonly cpuMicros?: number;
  readonly halfLoad?: LoadOutcome;
}

export interface FullLoad {
  readonly requests: number;
  readonly requestsPerSecond: number;
  readonly p99Millis: number;
}

/** @returns CPU time of each thread, by its directory */
function threadNanos(pids: readonly number[]): Map<string, number> {
  const nanos = new Map<string, number>();
  for (const pid of pids) {
    for (const { name } of Deno.readDirSync(`/proc/${pid}/task`)) {
      const thread = `/proc/${pid}/task/${name}`;
      try {
        nanos.set(thread, parseInt(Deno.readTextFileSync(`${thread}/schedstat`)));
      } catch {
        // The thread has ended.
      }
    }
  }
  return nanos;
}

/**
 * @param runFull runs the maximum load
 * @param requestOf for the half load, which has half as many requests
 */
export async function measureCost(
  server: Server & { readonly pids: readonly number[] },
  runFull: () => Promise<FullLoad>,
  requestOf: Load["requestOf"],
): Promise<Cost & { readonly value: number; readonly p99Millis: number }> {
  const before = threadNanos(server.pids);
  const { requests, requestsPerSecond, p99Millis } = await runFull();
  if (requests === 0) throw new Error("all requests timed out; measure for longer");
  const micros = [...threadNanos(server.pids)]
    .map(([thread, nanos]) => (nanos - (before.get(thread) ?? 0)) / 1000 / requests);
  const half = { requests: Math.ceil(requests / 2), perSecond: requestsPerSecond / 2, requestOf };
  const halfLoad = await runLoad(server, half);
  const measured = { value: requestsPerSecond, p99Millis, halfLoad };
  if (micros.length === 0) return measured;
  const cpuMicros = micros.reduce((sum, one) => sum + one);
  return { ...measured, threadMicros: Math.max(...micros), cpuMicros };
}
