/** The cost of a request: CPU time at the maximum load, and latency at half of it. */
import { CpuMeter } from "../../harness/process_usage.ts";
import type { Sample } from "../../harness/result.ts";
import { type Load, runLoad, type Server } from "./load.ts";

export interface Measured {
  /** In the row's unit. */
  readonly value: number;
  /** 99th percentile of the latency; absent if the row doesn't measure requests. */
  readonly p99Millis?: number;
  readonly costs?: Sample;
}

export interface FullLoad {
  readonly requests: number;
  readonly requestsPerSecond: number;
  readonly p99Millis: number;
}

/**
 * @param server without processes if it is another cluster
 * @param runFull runs the maximum load
 * @param requestOf for the half load, which has half as many requests
 */
export async function measureCost(
  server: Server & { readonly pids: readonly number[] },
  runFull: () => Promise<FullLoad>,
  requestOf: Load["requestOf"],
): Promise<Measured> {
  const meter = server.pids.length > 0 ? new CpuMeter(server) : null;
  const { requests, requestsPerSecond, p99Millis } = await runFull();
  if (requests === 0) throw new Error("all requests timed out; measure for longer");
  const micros = meter?.per(requests);
  const load = { requests: Math.ceil(requests / 2), perSecond: requestsPerSecond / 2, requestOf };
  const half = await runLoad(server, load);
  const costs = {
    ...micros && { ThreadMicros: micros[0], CpuMicros: micros[1] },
    HalfLoadPerc50: half.p50Millis,
    HalfLoadPerc99: half.p99Millis,
    HalfLoadMax: half.maxMillis,
  };
  return { value: requestsPerSecond, p99Millis, costs };
}
