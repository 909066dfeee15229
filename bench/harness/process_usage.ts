/** CPU time and memory of a running process. */
import { cpuSeconds } from "../../agents/machine/process_usage.ts";

export { cpuSeconds, residentBytes } from "../../agents/machine/process_usage.ts";

/** Share of one core used over a while, 0..1 and above. */
export async function cpuShare(pid: number, seconds: number): Promise<number> {
  const before = cpuSeconds(pid);
  const started = performance.now();
  await new Promise((resolve) => setTimeout(resolve, seconds * 1000));
  return (cpuSeconds(pid) - before) / ((performance.now() - started) / 1000);
}

/**
 * CPU time of processes by thread, from its construction on. The busiest thread limits a server on a
 * machine with many cores; the sum limits it on one with few.
 * Source: the first field of /proc/PID/task/TID/schedstat, nanoseconds on a CPU.
 */
export class CpuMeter {
  readonly #pids: readonly number[];
  readonly #before: ReadonlyMap<string, number>;

  constructor({ pids }: { readonly pids: readonly number[] }) {
    this.#pids = pids;
    this.#before = readThreads(this.#pids);
  }

  /** @returns microseconds for each of `count` operations */
  per(count: number): [busiestThread: number, allThreads: number] {
    const micros = [...readThreads(this.#pids)]
      .map(([thread, nanos]) => (nanos - (this.#before.get(thread) ?? 0)) / 1000 / count);
    return [Math.max(...micros), micros.reduce((sum, one) => sum + one)];
  }
}

function readThreads(pids: readonly number[]): Map<string, number> {
  const nanos = new Map<string, number>();
  for (const pid of pids) {
    for (const { name } of Deno.readDirSync(`/proc/${pid}/task`)) {
      try {
        nanos.set(name, parseInt(Deno.readTextFileSync(`/proc/${pid}/task/${name}/schedstat`)));
      } catch (error) {
        // Other threads can exit while they are listed.
        if (name === String(pid)) throw error;
      }
    }
  }
  return nanos;
}
